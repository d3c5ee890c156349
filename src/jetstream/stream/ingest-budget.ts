/**
 * Hot: what the disk budget of an offloaded stream means for its incoming messages. It says which are refused, when their publishers are
 * paused, and what happens to the waiting ones before a handover or a stop. offload-pace.ts says how long each one waits.
 */
import type { ApiError } from '../errors/api-error.ts';
import type { DeferredMsgs } from './deferred-msgs.ts';
import { mostBytesOf, type OffloadBudget, type OffloadPace } from './offload-pace.ts';
import { overBudget } from './publish-errors.ts';
import type { StreamContext } from './stream-context.ts';

type BudgetedStream = Pick<StreamContext, 'offload' | 'replica'>;
type WaitingMsgs = Pick<DeferredMsgs, 'bytes' | 'hurry'>;

/** With so much that waits for offloading, the connections of publishers wait too. */
const outpacedBytes = 1 << 20;
/** Requests that cannot wait any longer, and an atomic batch, may exceed what is left by this much. */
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
    // One that would otherwise be lost at a handover or a stop takes whatever the store has left.
    const isLastChance = pace.isSuspended && pace.usesRoom;
    if (!isLastChance && this.leftOf(budget) <= (pace.isSuspended ? -overdraftBytes : 0))
      return overBudget(budget.explainShortage());
    if (isPaced) pace.onTaken(bytes, budget);
    this.stream.replica?.others.onTaken(bytes);
    return undefined;
  }

  private leftOf(budget: OffloadBudget): number {
    const { usesRoom, isSuspended } = this.pace;
    return usesRoom || isSuspended ? mostBytesOf(budget) : budget.capacityBytes;
  }

  /** Why the stream cannot take so many bytes at once. */
  errorFor(bytes: number): ApiError | undefined {
    const { offload } = this.stream;
    const fits = offload === undefined || bytes <= this.leftOf(offload) + overdraftBytes;
    return fits ? undefined : overBudget(offload.explainShortage());
  }

  /** Publishers that wait for their acknowledgements seldom get this far, so their other messages are not held up. */
  get isOutpaced(): boolean {
    return this.waiting.bytes >= outpacedBytes && this.pace.isActive;
  }

  /** So much waits for offloading that it would take the space of other streams if it could wait no longer. */
  get isOverdrawn(): boolean {
    const roomBytes = this.stream.offload?.roomBytes ?? 0;
    return this.waiting.bytes > Math.max(roomBytes, overdraftBytes / 2) && this.pace.isActive;
  }

  /** Much waits, and none of it can be stored until blocks leave the disk. */
  get isStalled(): boolean {
    const { offload } = this.stream;
    return offload !== undefined && this.isOverdrawn && mostBytesOf(offload) <= 0;
  }

  get isPaced(): boolean {
    return this.pace.isActive;
  }

  get hasRoomForWaiting(): boolean {
    const { offload } = this.stream;
    return offload === undefined || this.waiting.bytes < mostBytesOf(offload);
  }

  /** Call it before a handover or a stop. Publishers are paused meanwhile, so the messages get fewer. */
  whenWaitingFit(): Promise<void> {
    return this.pace.restWhile(() => this.isOverdrawn, fittingMsMax);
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
