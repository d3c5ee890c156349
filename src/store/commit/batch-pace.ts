/**
 * Hot: when a batch is collected. Publishers that wait for their acknowledgements send their next messages a moment
 * after a batch has ended. If the next batch began with the first of these messages, twenty publishers would be split
 * into three batches that take turns, and each batch costs the same wake-ups and sync. So the committer waits until
 * about as much has arrived as was under way when the last batch ended. It never waits longer than a part of the time
 * that a batch takes, and not at all if enough is there, or if waiting did not help lately.
 */
import type { CommitParticipant } from '../committer.ts';

/** Of the time that the last batch took. */
const waitShare = 0.25;
const waitMsMax = 0.2;
/** With so much nobody waits for more: half of a fast batch's window is written while the other half comes in, for 9 % more messages a second. */
const enoughBytes = 16 << 10;
/** So much of what is expected is enough: messages differ in size. */
const expectedShare = 0.9;
/** Asking more participants costs more than it saves. */
const participantsMax = 8;
/** After so many waits in vain only one batch in `probeEvery` waits. */
const missesMax = 4;
const probeEvery = 32;

export class BatchPace {
  private readonly nowMs: () => number;
  private formedBytes = 0;
  private formedMs = 0;
  private lastMs = 0;
  private expected = 0;
  private misses = 0;
  private skipped = 0;
  private participants: readonly CommitParticipant[] = [];

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  /** How long the batch that begins with these may wait for more; 0: not at all. */
  waitMs(participants: readonly CommitParticipant[]): number {
    this.participants = participants;
    if (participants.length === 0 || this.expected === 0 || this.isReady()) return 0;
    if (this.misses >= missesMax && ++this.skipped < probeEvery) return 0;
    this.skipped = 0;
    return Math.min(waitMsMax, this.lastMs * waitShare);
  }

  /** What is expected is there. */
  readonly isReady = (): boolean => {
    if (this.participants.length > participantsMax) return true;
    const bytes = waitingBytesOf(this.participants);
    return bytes >= enoughBytes || bytes >= this.expected * expectedShare;
  };

  /** So much waits that a batch need not wait for more. */
  isMuch(participants: readonly CommitParticipant[]): boolean {
    return participants.length > participantsMax || waitingBytesOf(participants) >= enoughBytes;
  }

  /** A batch forms; `waited`: it was given time. */
  begin(participants: readonly CommitParticipant[], waited: boolean): void {
    this.participants = [];
    if (waited) this.misses = this.isEnough(participants) ? 0 : this.misses + 1;
    this.formedBytes = participants.length > participantsMax ? 0 : waitingBytesOf(participants);
    this.formedMs = this.nowMs();
  }

  private isEnough(participants: readonly CommitParticipant[]): boolean {
    return waitingBytesOf(participants) >= Math.min(enoughBytes, this.expected * expectedShare);
  }

  /** It ended; `participants` have staged more meanwhile. */
  end(participants: readonly CommitParticipant[]): void {
    this.lastMs = this.nowMs() - this.formedMs;
    this.expected = this.formedBytes;
    if (participants.length <= participantsMax) this.expected += waitingBytesOf(participants);
  }
}

function waitingBytesOf(participants: readonly CommitParticipant[]): number {
  let sum = 0;
  for (const { waitingBytes = 0 } of participants) sum += waitingBytes;
  return sum;
}
