/**
 * Hot: gives the limits (limits.ts) their turns in the line of changes: after each message, after a new configuration, and
 * after a start. Budget: no object for a message whose limits do not have to wait.
 *
 * If a commit or a read fails meanwhile, the stream stays above its limits, and the next message enforces all of them.
 */
import type { StoreConfig } from '../stream-store.ts';
import { type ChangeLine, type Steps, untilDone } from './change-line.ts';
import { hasLimits, type Limits } from './limits.ts';

export interface StoredSize {
  readonly sequence: number;
  readonly subject: string;
  readonly size: number;
}

export interface EnforcementHost {
  readonly tailSequence: () => number;
  /** Resolves when everything that is staged has been applied. */
  readonly committed: () => Promise<void>;
  readonly onStalled: (error: Error) => void;
}

const never = Number.POSITIVE_INFINITY;
const ignore = (): void => {};

export class Enforcement {
  /** The number of its changes in the line. */
  waiting = 0;
  private readonly limits: Limits;
  private readonly line: ChangeLine;
  private readonly host: EnforcementHost;
  private isAboveLimits = false;
  /** The messages through this sequence were in the line when a read failed, and do not try it again. */
  private stalledThrough = 0;
  private isDropping = false;

  constructor(limits: Limits, line: ChangeLine, host: EnforcementHost) {
    this.limits = limits;
    this.line = line;
    this.host = host;
  }

  /** The first message whose limits have not ended their work; Infinity if there is none. */
  get firstWaiting(): number {
    if (this.waiting === 0) return never;
    return this.line.find(({ message = never }) => message !== never)?.message ?? never;
  }

  /** Hot. A message was staged. */
  onMessage(sequence: number, subject: string, size: number): void {
    const { limits, line } = this;
    if (this.waiting === 0 && !hasLimits(limits.config)) return;
    if (!line.isIdle || this.isAboveLimits) {
      limits.countAhead(sequence, subject, size, 1);
      this.addMessage({ sequence, subject, size });
      return;
    }
    line.beginPiece();
    const waiting = limits.enforceFor(sequence, subject);
    if (waiting !== undefined) this.add(this.limitFor(sequence, subject, waiting), sequence);
  }

  /** The message must be counted as ahead. */
  addMessage(msg: StoredSize): void {
    this.add(this.limitLater(msg), msg.sequence);
  }

  private *limitLater({ sequence, subject, size }: StoredSize): Steps {
    this.limits.countAhead(sequence, subject, size, -1);
    if (sequence <= this.stalledThrough) return;
    if (this.isAboveLimits) yield* this.limitAll(sequence + 1);
    else yield* this.limitFor(sequence, subject, undefined);
  }

  private *limitFor(sequence: number, subject: string, first: Promise<unknown> | undefined): Steps {
    if (first !== undefined) yield first;
    yield* untilDone(() => this.limits.enforceFor(sequence, subject));
  }

  /** Subjects come first, as after a new message. */
  private *limitAll(end: number): Steps {
    this.isAboveLimits = false;
    yield* this.limits.enforceSubjects(end);
    yield* this.limits.enforceStream(end);
  }

  /**
   * `stage` stages the new configuration when its turn has come. Rejects as that does; otherwise resolves when the limits
   * have removed what they can.
   */
  updateConfig(config: StoreConfig, stage: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      let staged: Promise<void> | undefined;
      const begin = (): void => {
        staged = stage();
        staged.catch(ignore);
      };
      this.add(this.configure(config, this.host.tailSequence() + 1, begin), never, (error) => {
        const removed = error === undefined ? this.host.committed().catch(ignore) : undefined;
        if (staged === undefined) reject(error);
        else staged.then(() => removed).then(resolve, reject);
      });
    });
  }

  /** The stream comes first, as in nats-server. */
  private *configure(config: StoreConfig, end: number, begin: () => void): Steps {
    const { limits } = this;
    const before = limits.config.maxMsgsPerSubject;
    begin();
    limits.config = config;
    yield* limits.enforceStream(end);
    if (before <= 0 || config.maxMsgsPerSubject < before) yield* limits.enforceSubjects(end);
  }

  /**
   * After a start. `limitedThrough` says where a crash has interrupted the limits, perhaps those of a new configuration, and
   * `ahead` has the later messages. Undefined: nothing is known, as with a store of nats-server or an older version.
   */
  resume(limitedThrough: number | undefined, ahead: readonly StoredSize[]): void {
    const { limits } = this;
    if (limitedThrough === undefined) {
      this.add(this.limitAll(never));
      return;
    }
    for (const { sequence, subject, size } of ahead) limits.countAhead(sequence, subject, size, 1);
    this.add(limits.enforceStream(limitedThrough + 1));
    this.add(limits.enforceSubjects(limitedThrough + 1));
  }

  private add(steps: Steps, message = never, onEnd?: (error?: Error) => void): void {
    this.waiting++;
    this.line.add({
      message,
      steps: this.counted(steps, onEnd),
      onFailed: (error) => {
        this.waiting--;
        this.isAboveLimits = true;
        this.stalledThrough = this.host.tailSequence();
        if (!this.isDropping) this.host.onStalled(error);
        onEnd?.(error);
      },
    });
  }

  private *counted(steps: Steps, onEnd: (() => void) | undefined): Steps {
    yield* steps;
    this.waiting--;
    onEnd?.();
  }

  /** Drops the line. `wasLate`: removals were dropped whose cause may have been committed earlier. */
  drop(error: Error, config: StoreConfig, wasLate: boolean): void {
    this.isAboveLimits ||= wasLate;
    this.isDropping = true;
    this.line.drop(error);
    this.isDropping = false;
    this.limits.clearAhead(0);
    this.limits.config = config;
    this.stalledThrough = 0;
  }
}
