/** Errors that only a mistake in the program throws, as opposed to those that describe what a peer, a disk or a network did. */
export function isProgramFault(error: unknown): boolean {
  return (
    error instanceof TypeError || error instanceof RangeError || error instanceof ReferenceError
  );
}
