/**
 * Hot: gives the limits (limits.ts) their turns in the line of changes: after each message, after a new configuration, and
 * after a start. Budget: no object for a message.
 *
 * Messages whose limits have to wait form a _backlog_. It is only a range of sequences, whose subjects and sizes are read from the
 * stream when their turn comes. So any number of messages can arrive during a long change.
 *
 * If a commit or a read fails meanwhile, the stream stays above its limits, until `retry` or the next message enforces all of them.
 */
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import { type Change, type ChangeLine, type Steps, untilDone } from './change-line.ts';
import type { Limits } from './limits.ts';
import type { Scan } from './scan.ts';
import type { StagedChange } from './staged-queue.ts';

export interface EnforcementHost {
  readonly scan: Scan;
  readonly tailSequence: () => number;
  /** Resolves when everything that is staged has been applied. */
  readonly committed: () => Promise<void>;
  readonly onStalled: (error: Error) => void;
}

/** The messages from `message` on and below `end`. */
interface Backlog extends Change {
  message: number;
  end: number;
}

const never = Number.POSITIVE_INFINITY;
const ignore = (): void => {};

export class Enforcement {
  /** The number of its changes in the line. */
  waiting = 0;
  private readonly limits: Limits;
  private readonly line: ChangeLine;
  private readonly host: EnforcementHost;
  private newestBacklog: Backlog | undefined = undefined;
  /** The configurations that wait for their turn. */
  private readonly configs = new Set<StoreConfig>();
  /**
   * After a long change, this many messages of the backlog may be confirmed before their turn. It falls by one for every two
   * that have had their turn, so publishers go on at half the speed of the limits until these have caught up.
   */
  private allowance = 0;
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

  /** How many messages from `firstWaiting` on may be confirmed all the same. */
  get excused(): number {
    if (!this.line.isOverdue) return Math.ceil(this.allowance);
    return this.limits.aheadSubjects < storeSizes.subjectsAhead ? never : 0;
  }

  get isLagging(): boolean {
    return this.line.isOverdue || this.allowance > 0;
  }

  onOverdueEnded(): void {
    this.allowance = this.limits.aheadMsgs;
  }

  /** Whether limits that wait may remove this message, which is the last of its subject. */
  mayRemove(sequence: number): boolean {
    if (this.waiting === 0) return false;
    const { limits } = this;
    const newer = this.host.tailSequence() - sequence;
    return [limits.config, ...this.configs].some((config) => limits.mayPushOut(config, newer));
  }

  /** Hot. A message was staged. */
  onMessage({ sequence, subject, size }: StagedChange): void {
    const { limits, line } = this;
    if (this.waiting === 0 && !limits.areSet) return;
    if (line.length > 0 || this.isAboveLimits) {
      limits.countAhead(subject, size, 1);
      if (this.isAboveLimits) this.limitAllBefore(sequence);
      else this.addBacklog(sequence, sequence + 1);
      return;
    }
    line.beginPiece();
    const waiting = limits.enforceFor(sequence, subject);
    if (waiting !== undefined)
      line.add({ ...this.change(this.limitAfter(waiting, sequence, subject)), message: sequence });
  }

  private *limitAfter(waiting: Promise<unknown>, sequence: number, subject: string): Steps {
    yield waiting;
    yield* untilDone(() => this.limits.enforceFor(sequence, subject));
  }

  /** The messages must be counted as ahead. */
  addBacklog(first: number, end: number): void {
    if (this.newestBacklog !== undefined && this.line.last === this.newestBacklog) {
      this.newestBacklog.end = end;
      return;
    }
    const range = { message: first, end };
    this.newestBacklog = Object.assign(range, this.change(this.limitEach(range)));
    this.line.add(this.newestBacklog);
  }

  private *limitEach(backlog: Pick<Backlog, 'message' | 'end'>): Steps {
    const { limits } = this;
    const from = Math.max(backlog.message, this.stalledThrough + 1);
    yield* this.host.scan(from, backlog, ({ sequence, subject, size }) => {
      backlog.message = sequence;
      limits.countAhead(subject, size, -1);
      this.allowance = Math.max(0, this.allowance - 0.5);
      const waiting = limits.enforceFor(sequence, subject);
      return waiting && this.limitAfter(waiting, sequence, subject);
    });
  }

  retry(): void {
    if (this.isAboveLimits) this.limitAll(this.host.tailSequence() + 1);
  }

  private limitAllBefore(sequence: number): void {
    this.line.addTogether(() => {
      this.limitAll(sequence);
      this.addBacklog(sequence, sequence + 1);
    });
  }

  /** Subjects come first, as after a new message. */
  private limitAll(end: number): void {
    this.isAboveLimits = false;
    this.addLong(this.limits.enforceSubjects(end), this.limits.enforceStream(end));
  }

  private addLong(...parts: Steps[]): void {
    this.line.add({ ...this.change(inOrder(parts)), onOverdue: ignore });
  }

  /**
   * `stage` stages the new configuration when its turn has come. Rejects as that does; otherwise resolves when the limits
   * have removed what they can, or the line is overdue.
   */
  updateConfig(config: StoreConfig, stage: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      let staged: Promise<void> | undefined;
      const onOverdue = (): void => void staged?.then(resolve, reject);
      const begin = (): void => {
        staged = stage();
        staged.catch(ignore);
        if (this.line.isOverdue) onOverdue();
      };
      const onEnd = (error?: Error): void => {
        this.configs.delete(config);
        const removed = error === undefined ? this.host.committed().catch(ignore) : undefined;
        if (staged === undefined) reject(error);
        else staged.then(() => removed).then(resolve, reject);
      };
      this.configs.add(config);
      const steps = this.configure(config, this.host.tailSequence() + 1, begin);
      this.line.add({ ...this.change(steps, onEnd), onOverdue });
    });
  }

  /** The stream comes first, as in nats-server. */
  private *configure(config: StoreConfig, end: number, begin: () => void): Steps {
    const { limits } = this;
    const before = limits.config.maxMsgsPerSubject;
    begin();
    limits.follow(config);
    yield* limits.enforceStream(end);
    if (before <= 0 || config.maxMsgsPerSubject < before) yield* limits.enforceSubjects(end);
  }

  /**
   * After a start. `limitedThrough` says where a crash has interrupted the limits, perhaps those of a new configuration. The caller
   * adds the later messages as a backlog. Undefined: nothing is known, as with a store of nats-server or an older version.
   */
  resume(limitedThrough: number | undefined): void {
    const { limits, host } = this;
    if (limitedThrough === undefined) {
      this.limitAll(never);
      return;
    }
    const end = limitedThrough + 1;
    const counted = host.scan(end, { end: never }, ({ subject, size }) => {
      limits.countAhead(subject, size, 1);
    });
    this.addLong(counted, limits.enforceStream(end), limits.enforceSubjects(end));
  }

  /** The caller must add it to the line. */
  private change(steps: Steps, onEnd?: (error?: Error) => void): Change {
    this.waiting++;
    return {
      steps: this.counted(steps, onEnd),
      onFailed: (error) => {
        this.waiting--;
        this.forgetBacklog();
        this.isAboveLimits = true;
        this.stalledThrough = this.host.tailSequence();
        if (!this.isDropping) this.host.onStalled(error);
        onEnd?.(error);
      },
    };
  }

  private *counted(steps: Steps, onEnd: (() => void) | undefined): Steps {
    yield* steps;
    // A message that damage has destroyed never gets its turn.
    if (--this.waiting === 0) this.forgetBacklog();
    onEnd?.();
  }

  /** The messages that wait will not have a turn. */
  forgetBacklog(): void {
    this.limits.clearAhead();
    this.allowance = 0;
  }

  /** Drops the line. `wasLate`: removals were dropped whose cause may have been committed earlier. */
  drop(error: Error, config: StoreConfig, wasLate: boolean): void {
    this.isAboveLimits ||= wasLate;
    this.isDropping = true;
    this.line.drop(error);
    this.isDropping = false;
    this.limits.follow(config);
    this.stalledThrough = 0;
  }
}

function* inOrder(parts: readonly Steps[]): Steps {
  for (const steps of parts) yield* steps;
}
