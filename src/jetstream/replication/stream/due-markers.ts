/**
 * The subjects that the last expiry in the log has emptied, until they get a message. Its leader may have ended before it proposed
 * their markers, and then the next one does.
 *
 * After a crash the store may no longer have the expired messages, so applying the log again would not find these subjects. That is why each
 * has a note, which reaches the journal together with the removal.
 *
 *     the index of the expiry in decimal, a blank, the subject
 */
import { dispensableSuffix } from '../../../store/committer.ts';
import { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { Stream } from '../../local/stream.ts';

export class DueMarkers {
  readonly subjects = new Set<string>();
  /** Undefined for a stream in memory. */
  private readonly notes: DeferredCommitter | undefined;
  private readonly key: string;
  private index = 0;

  constructor({ account, name, config, committer }: Stream) {
    this.key = `${account.storeParts(name).path}/markers${dispensableSuffix}`;
    if (config.storage === 'file' && committer instanceof DeferredCommitter) this.notes = committer;
    for (const note of this.notes?.takeNotes(this.key) ?? []) {
      const text = note.toString('latin1');
      this.index = Number.parseInt(text, 10);
      this.subjects.add(text.slice(text.indexOf(' ') + 1));
    }
  }

  /** A later expiry ends the wait for markers that the stream has refused. */
  onExpiry(index: number): void {
    if (index <= this.index) return;
    this.clear();
    this.index = index;
  }

  add(subject: string): void {
    this.subjects.add(subject);
    this.notes?.note(this.key, Buffer.from(`${this.index} ${subject}`, 'latin1'));
  }

  /** Hot. */
  onMessage(subject: string): void {
    const { subjects } = this;
    if (subjects.size > 0 && subjects.delete(subject) && subjects.size === 0)
      this.notes?.voidNotes(this.key);
  }

  clear(): void {
    if (this.subjects.size > 0) this.notes?.voidNotes(this.key);
    this.subjects.clear();
  }
}
