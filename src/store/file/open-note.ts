/**
 * The journal's note that tnatsd has a stream open and keeps the indexes of its blocks up to date. A journal alone does not
 * show that: the server may have crashed before it opened a stream that nats-server had changed.
 */
import { type CommitBatch, dispensableSuffix } from '../committer.ts';
import type { FileStoreParts } from './store-parts.ts';

export const openNoteKey = (path: string): string => `${path}/open${dispensableSuffix}`;

export class OpenNote {
  /** The server crashed while it had this stream open. */
  readonly wasLeft: boolean;
  private readonly key: string;
  private isWritten: boolean;

  constructor({ committer, path }: Pick<FileStoreParts, 'committer' | 'path'>) {
    this.key = openNoteKey(path);
    this.isWritten = committer.takeNotes(this.key).length > 0;
    this.wasLeft = committer.afterCrash && this.isWritten;
  }

  collect(batch: CommitBatch): void {
    if (this.isWritten) return;
    this.isWritten = true;
    batch.voidNotes(this.key);
    batch.note(this.key, Buffer.of(1));
  }

  onFailed(): void {
    this.isWritten = false;
  }
}
