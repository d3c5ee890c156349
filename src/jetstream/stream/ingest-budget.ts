/**
 * Hot: what the disk budget of an offloaded stream means for its incoming messages. It says which are refused, when their publishers are
 * paused, and what happens to the waiting ones before a purge, a handover or a stop. offload-pace.ts says how long each one waits.
 */
import type { ApiError } from '../errors/api-error.ts';
import type { DeferredMsgs } from './deferred-msgs.ts';
import type { OffloadBudget, OffloadPace } from './offload-pace.ts';
import { overBudget } from './publish-errors.ts';
import type { StreamContext } from './stream-context.ts';

type BudgetedStream = Pick<StreamContext, 'offload' | 'replica'>;
type WaitingMsgs = Pick<DeferredMsgs, 'bytes' | 'hasMatch' | 'dropMatches' | 'hurry'>;

/** With so much that waits for offloading, the connections of publishers wait too. */
const outpacedBytes = 1 << 20;
/** Messages that cannot wait any longer, and an atomic batch, may exceed the budget by this much. */
const overdraftBytes = 4 << 20;
/** How long a handover or a stop waits for the bucket, so that the waiting messages fit into that. */
const fittingMsMax = 20_000;

export class IngestBudget {
  private readonly stream: BudgetedStream;
  private readonly pace: OffloadPace;
  private readonly waiting: WaitingMsgs;

  constructor(stream: BudgetedStream, pace: OffloadPace, waiting: WaitingMsgs) {
    this.stream = stream;
    this.pace = pace;
    this.waiting = waiting;
  }

  /** Counts a message, or returns why it is refused. */
  take(budget: OffloadBudget, bytes: number, isPaced: boolean): ApiError | undefined {
    const { pace } = this;
    const left = budget.capacityBytes;
    if (left <= (pace.isSuspended ? -overdraftBytes : 0))
      return overBudget(budget.explainShortage());
    if (isPaced) pace.onTaken(bytes, budget, left);
    this.stream.replica?.others.onTaken(bytes);
    return undefined;
  }

  /** Why the stream cannot take so many bytes at once. */
  errorFor(bytes: number): ApiError | undefined {
    const { offload } = this.stream;
    const fits = offload === undefined || bytes <= offload.capacityBytes + overdraftBytes;
    return fits ? undefined : overBudget(offload.explainShortage());
  }

  /** Publishers that wait for their acknowledgements seldom get this far, so their other messages are not held up. */
  get isOutpaced(): boolean {
    return this.waiting.bytes >= outpacedBytes && this.pace.isActive;
  }

  /** So much waits for offloading that a part of it would be refused if it could wait no longer. */
  get isOverdrawn(): boolean {
    return this.waiting.bytes > overdraftBytes / 2 && this.pace.isActive;
  }

  /** Call it before a handover or a stop. Publishers are paused meanwhile, so the messages get fewer. */
  whenWaitingFit(): Promise<void> {
    return this.pace.restWhile(() => this.isOverdrawn, fittingMsMax);
  }

  /** A purge also applies to the messages that wait for offloading, but must not cost those of other subjects. */
  beforePurge(filter: string, keep: number): void {
    const { waiting, pace } = this;
    if (this.isOverdrawn) {
      if (keep === 0) waiting.dropMatches(filter);
    } else if (pace.isActive && waiting.hasMatch(filter)) this.stageWaiting();
  }

  /** Stages the messages that wait for offloading at once. */
  stageWaiting(): void {
    const { pace } = this;
    if (!pace.isActive) return;
    const { isSuspended } = pace;
    pace.suspend(true);
    this.waiting.hurry();
    pace.suspend(isSuspended);
  }
}
