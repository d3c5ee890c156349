/** Copies the messages of the old objects into the new stream, from where the state says that an earlier attempt ended. */
import { secondsOf } from '../../../base/nanos.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import { counted } from '../../../monitor/findings/wording.ts';
import type { FileStreamStore } from '../../../store/file/file-store.ts';
import { fillMsg } from '../../../store/file/record.ts';
import { parseMessageTtl } from '../../../store/message-ttl.ts';
import { storeSizes } from '../../../store/sizes.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { SourceBucket } from '../source-bucket.ts';
import type { CopyOffload } from './copy-offload.ts';
import { type MergedRange, mergeObjects } from './merge-objects.ts';
import type { RestoreContext } from './restore-context.ts';
import { damageAdvice, type RestorePlan, unreadableText } from './restore-plan.ts';
import { Basis, type RestoreState } from './restore-state.ts';
import { addToTally } from './tally.ts';
import type { WorkFolder } from './work-folder.ts';

export interface FillParts {
  readonly context: RestoreContext;
  readonly bucket: SourceBucket;
  readonly plan: RestorePlan;
  readonly folder: WorkFolder;
  readonly state: RestoreState;
  readonly store: FileStreamStore;
  readonly offload: CopyOffload;
}

/** A batch ends at the size of a block. A message counts this much beside its bytes, so a batch has about 30,000 at most. */
const recordCostBytes = 256;
const warningsMax = 20;

export class CopyFiller {
  private readonly parts: FillParts;
  private readonly basis: Basis;
  private readonly msg = new StoredMsg();
  private readonly warned = new Set<string>();
  private batchBytes = 0;
  /** The store has dropped staged messages, so later ones would leave a hole. */
  private failure: Error | undefined;

  constructor(parts: FillParts) {
    this.parts = parts;
    this.basis = new Basis(parts.plan);
    parts.store.listener = { ...parts.store.listener, onFailed: (error) => (this.failure = error) };
  }

  async run(): Promise<void> {
    try {
      await this.copyAll();
    } catch (error) {
      // The next attempt may have other options, and must know which objects the stored messages came from.
      await this.commit().catch(() => {});
      throw error;
    }
    await this.commit();
  }

  private async copyAll(): Promise<void> {
    const { bucket, plan, state, offload, context } = this.parts;
    const wanted = { first: state.through + 1, last: plan.last };
    for await (const range of mergeObjects(bucket, plan.objects, wanted)) {
      context.host.signal.throwIfAborted();
      if (this.failure !== undefined) throw this.failure;
      this.checkFaults(range);
      this.take(range);
      if (this.batchBytes < storeSizes.blockBytes) continue;
      await this.commit();
      await offload.makeRoom();
    }
    if (this.failure !== undefined) throw this.failure;
    this.skipTo(plan.last + 1);
    state.through = plan.last;
  }

  /** Makes the messages durable, and then the state that counts them. */
  private async commit(): Promise<void> {
    const { store, state, folder } = this.parts;
    this.batchBytes = 0;
    await store.settled();
    if (this.failure !== undefined) throw this.failure;
    state.basis = this.basis.through(state.through);
    await folder.save(state);
  }

  private checkFaults(range: MergedRange): void {
    const { context, state, plan } = this.parts;
    if (plan.removed.hasAll([range])) return;
    const { first, last, faults, isLost } = range;
    if (isLost && !context.request.skipsDamaged)
      throw new Error(`${unreadableText(range, faults[0]!)}\n${damageAdvice}`);
    for (const { text } of faults) {
      if (this.warned.has(text) || this.warned.size >= warningsMax) continue;
      this.warned.add(text);
      context.host.say(`Warning: ${text}.${isLost ? '' : ' Another object is used instead.'}`);
    }
    if (!isLost) return;
    const previous = state.skipped.at(-1);
    if (previous?.last === first - 1) previous.last = last;
    else state.skipped.push({ first, last });
  }

  private take({ records, last }: MergedRange): void {
    const { store, state, plan, context } = this.parts;
    const { msg } = this;
    for (const { run, at } of records) {
      fillMsg(run, at, msg);
      if (plan.removed.has(msg.sequence)) continue;
      addToTally(state, msg);
      this.batchBytes += msg.payloadEnd - msg.subjectStart + recordCostBytes;
      // An interrupted attempt may have stored more than its state says.
      if (msg.sequence > store.tailSequence) this.stage(msg);
    }
    state.through = last;
    const percent = Math.floor((100 * (last - plan.first + 1)) / (plan.last - plan.first + 1));
    const done = `${counted(state.messages, 'message')}, at sequence ${last} of ${plan.last}`;
    context.host.showProgress(`Copying: ${percent} %, ${done}`);
  }

  private stage(msg: StoredMsg): void {
    const { store } = this.parts;
    const { sequence, timeHi, timeLo } = msg;
    this.skipTo(sequence);
    store.stage({
      subject: msg.subject(),
      header: msg.header(),
      payload: msg.payload(),
      timeHi,
      timeLo,
      expiresSeconds: store.config.allowMsgTtl ? expiryOf(msg) : 0,
      scheduleHi: 0,
      scheduleLo: 0,
      sequence,
    });
  }

  private skipTo(sequence: number): void {
    const { store } = this.parts;
    store.stageSkip(sequence - 1, store.stagedLastTimeHi, store.stagedLastTimeLo);
  }
}

/** As `NewMsg.expiresSeconds`. */
function expiryOf(msg: StoredMsg): number {
  const header = msg.header();
  const text = header && headerValue(header, 'Nats-TTL');
  const ttl = text === undefined ? 0 : (parseMessageTtl(text) ?? 0);
  return ttl > 0 ? secondsOf(msg.timeHi, msg.timeLo) + ttl : ttl;
}
