/** The sign that an answer is under way. */
export function Loading({ when }: { when: boolean }) {
  return when ? (
    <p class="note" role="status">
      Loading…
    </p>
  ) : null;
}
