/** What a recorder or a loss has seen instead of the messages that it waits for. */
import { namesOrNone } from './deadline.ts';

const subjectsMax = 100;
const hintsMax = 5;

export class NearMisses {
  private readonly subjects = new Set<string>();
  private readonly hints = new Set<string>();

  addSubject(subject: string): void {
    if (this.subjects.size < subjectsMax) this.subjects.add(subject);
  }

  /** A message had the right subject, and this sentence says why it did not count. */
  explain(hint: string): void {
    if (this.hints.size < hintsMax) this.hints.add(`${hint}. `);
  }

  /** `who` has published the other messages, as in "clients have". */
  describe(who: string): string {
    return `${[...this.hints].join('')}Other subjects that ${who} published on: ${namesOrNone(this.subjects)}`;
  }
}
