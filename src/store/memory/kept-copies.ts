/** Where a snapshot of a memory store reads messages that were removed since it was taken (store/snapshot.ts). */
import type { KeptMessages, Snapshots } from '../snapshot.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { ReadResult } from '../stream-store.ts';
import type { MessageLog } from './message-log.ts';

/** Copies are grouped by so many sequences, and a group is freed when the snapshots have passed it. */
const sequencesPerGroup = 16_384;

export class KeptCopies {
  private readonly snapshots: Snapshots;
  private readonly groups = new Map<number, CopyGroup>();

  constructor(snapshots: Snapshots) {
    this.snapshots = snapshots;
  }

  /** The message at the cursor of the log is about to be removed. */
  keepFound(log: MessageLog): void {
    const { snapshots, groups } = this;
    const { sequence } = log;
    if (!snapshots.wants(sequence)) return;
    const key = Math.floor(sequence / sequencesPerGroup);
    const group = groups.get(key) ?? new CopyGroup(() => groups.delete(key));
    groups.set(key, group);
    group.copies.set(sequence, copyOfFound(log));
    snapshots.onRemoved(sequence, sequence, group);
  }
}

function copyOfFound(log: MessageLog): StoredMsg {
  const msg = new StoredMsg();
  log.load(msg);
  const start = msg.subjectStart;
  msg.buffer = Buffer.from(msg.buffer.subarray(start, msg.payloadEnd));
  msg.subjectStart = 0;
  msg.subjectEnd -= start;
  msg.headerStart -= start;
  msg.headerEnd -= start;
  msg.payloadStart -= start;
  msg.payloadEnd -= start;
  return msg;
}

class CopyGroup implements KeptMessages {
  readonly copies = new Map<number, StoredMsg>();
  private readers = 0;
  private readonly onReleased: () => void;

  constructor(onReleased: () => void) {
    this.onReleased = onReleased;
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    const copy = this.copies.get(sequence);
    if (copy !== undefined) Object.assign(into, copy);
    return copy === undefined ? 'none' : 'ok';
  }

  async warm(): Promise<void> {}

  retain(): void {
    this.readers++;
  }

  release(): void {
    if (--this.readers === 0) this.onReleased();
  }
}

/** A purge of everything has taken all messages of this log out of the stream. */
export function keepLog(log: MessageLog, snapshots: Snapshots): void {
  const place: KeptMessages = {
    read(sequence, into) {
      if (!log.find(sequence)) return 'none';
      log.load(into);
      return 'ok';
    },
    warm: () => Promise.resolve(),
    // It is garbage when no snapshot refers to it.
    retain: () => {},
    release: () => {},
  };
  for (let first = log.next(0); first >= 0;) {
    const end = log.nextMissing(first);
    snapshots.onRemoved(first, end - 1, place);
    first = log.next(end);
  }
}
