/** What the receiver of a restore knows about the messages of one replica. */

/** A nats-server before 2.15 does not say where its store ends. A later one may just have missed a question. */
const quietRoundsMin = 3;

interface Sighting {
  /** It is online, and a member of the stream's group. */
  readonly isPresent: boolean;
  readonly isForeign: boolean;
  /** The last sequence in its store. Undefined if it did not respond. */
  readonly end: number | undefined;
  /** The sequences that it is still fetching from this server. */
  readonly lag: number;
}

export class RestoredCopy {
  /** This follows the last sighting, because a restart can take messages away. */
  isWhole = false;
  /** The fewest sequences that it has ever lacked. This measures progress, so it does not change while the peer is away. */
  leastLag: number;
  private readonly lastSequence: number;
  private hasResponded = false;
  private quietRounds = 0;

  constructor(lastSequence: number) {
    this.lastSequence = lastSequence;
    this.leastLag = lastSequence;
  }

  note({ isPresent, isForeign, end, lag }: Sighting): void {
    if (end !== undefined) {
      this.hasResponded = true;
      this.leastLag = Math.min(this.leastLag, Math.max(0, this.lastSequence - end));
      this.isWhole = isPresent && end >= this.lastSequence;
      return;
    }
    const cannotSay = isPresent && isForeign && !this.hasResponded;
    if (cannotSay && lag > 0) this.leastLag = Math.min(this.leastLag, lag);
    this.quietRounds = cannotSay && lag === 0 ? this.quietRounds + 1 : 0;
    this.isWhole = this.quietRounds >= quietRoundsMin;
  }
}
