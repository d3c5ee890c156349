/**
 * Hot: applies the log of a consumer's group to `consumer.committed`, on every member.
 *
 * Each member has made the consumer from its own replica of the stream, so they may differ in where it begins. The
 * first op of the group settles that: where the first leader begins, or its whole state if it has delivered before.
 */

import type { AppendEntry } from '../../../raft/append-entry.ts';
import { type Entry, entryHeadBytes, entryTypes } from '../../../raft/entry-list.ts';
import {
  type ConsumerState,
  decodeConsumerState,
  encodeConsumerState,
} from '../../../store/format/consumer-state.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { ackedPerPiece } from '../../consumer/retention.ts';
import { restoreState, stateView } from '../../consumer/state/recovered-state.ts';
import { applyAcked, applyDelivered, applySkip } from './apply-ops.ts';
import { ConsumerOp, consumerOps, resetsOf } from './consumer-ops.ts';
import { KnownPullers } from './known-pullers.ts';
import type { LoggedSettings } from './logged-settings.ts';

type Applied = Pick<
  Consumer,
  | 'settings'
  | 'committed'
  | 'marks'
  | 'skipList'
  | 'store'
  | 'retention'
  | 'stream'
  | 'isLeader'
  | 'leads'
  | 'nowMs'
>;

const reader = new ConsumerOp();

export class ConsumerMachine {
  /** The state is the group's, and no longer this member's guess. */
  isAgreed = false;
  readonly pullers = new KnownPullers();
  private readonly consumer: Applied;
  private readonly settings: LoggedSettings;
  /** Of the entry that is being applied. */
  private term = 0;

  constructor(consumer: Applied, settings: LoggedSettings) {
    this.consumer = consumer;
    this.settings = settings;
  }

  /** Returns how many of the entries were proposed by a consumer. `other` gets the rest, each in its place. */
  apply({ entries, term }: AppendEntry, other: (entry: Entry) => void): number {
    const { retention, nowMs } = this.consumer;
    const done: number[] | undefined = retention.active ? [] : undefined;
    let count = 0;
    this.term = term;
    for (let at = entries.start; at < entries.end; at = entries.endAt(at)) {
      const type = entries.typeAt(at);
      if (type === entryTypes.normal) {
        this.applyOp(
          reader.read(entries.bytes, at + entryHeadBytes, entries.endAt(at)),
          done,
          nowMs,
        );
      } else if (type === entryTypes.snapshot)
        this.applyState(decodeConsumerState(entries.entryAt(at).data));
      else if (type === entryTypes.config) this.applySettings(entries.entryAt(at).data);
      else if (type === entryTypes.puller) this.pullers.apply(entries.entryAt(at).data);
      else {
        other(entries.entryAt(at));
        continue;
      }
      count++;
    }
    if (done !== undefined && done.length > ackedPerPiece) void retention.onManyAcked(done);
    else for (const sequence of done ?? []) retention.onAcked(sequence);
    return count;
  }

  private applyOp(op: ConsumerOp, done: number[] | undefined, nowMs: number): void {
    const { consumer, pullers } = this;
    const { committed } = consumer;
    switch (op.kind) {
      case consumerOps.delivered:
        if (!this.isAgreed) this.beginAt(op.sequence);
        applyDelivered(committed, op, this.settings.maxDeliverIn(this.term));
        if (!consumer.isLeader) consumer.marks.lastDeliveredMs = nowMs;
        break;
      case consumerOps.acked:
        if (!this.isAgreed && committed.deliveredConsumer > 0) this.agree();
        // A held message that a new filter leaves out was never sent, so a work queue keeps it.
        applyAcked(committed, op, committed.isUnsent(op.sequence) ? undefined : done);
        if (!consumer.isLeader) consumer.marks.lastAckedMs = nowMs;
        break;
      case consumerOps.skip:
        if (!this.isAgreed) this.beginAt(op.sequence);
        applySkip(committed, op.sequence);
        break;
      case consumerOps.reset:
        this.applyReset(op);
        break;
      case consumerOps.waits:
        pullers.onWaiting(op.reply);
        break;
      default:
        pullers.onEnded(op.reply);
    }
  }

  /** The stream's leader may have had the new filters first, and stored messages that the consumer has passed over by the old ones. */
  private applySettings(entry: Buffer): void {
    const { stream, retention } = this.consumer;
    const hasOtherFilters = this.settings.apply(entry);
    if (hasOtherFilters && stream.config.retention === 'interest') retention.sweeps.ask('unwanted');
  }

  private beginAt(sequence: number): void {
    const { committed, retention } = this.consumer;
    if (committed.deliveredConsumer === 0) {
      // What came between this member's guess and the group's beginning was stored for nobody.
      if (sequence > committed.nextSequence) retention.sweeps.ask('acked');
      committed.start(sequence);
      if (!this.consumer.leads && committed.policy !== 'none')
        this.consumer.marks.groupFloor = sequence - 1;
    }
    this.agree();
  }

  private agree(): void {
    this.isAgreed = true;
    this.consumer.retention.onSettled(this.consumer);
  }

  private applyReset(op: ConsumerOp): void {
    const { consumer } = this;
    consumer.committed.start(op.sequence, resetsOf(op));
    // The file is now ahead of the state, and nats-server would remove messages by it.
    consumer.store?.markDirty();
    consumer.marks.onReset();
    this.agree();
    if (consumer.stream.config.retention === 'interest') consumer.retention.sweeps.ask('acked');
  }

  /** nats-server may send a state that is older than ops before it. */
  private applyState(state: ConsumerState): void {
    const { deliveredConsumer, floorConsumer } = this.consumer.committed;
    const isOlder =
      state.deliveredConsumer < deliveredConsumer || state.ackFloorConsumer < floorConsumer;
    if (!this.isAgreed || !isOlder) this.restoreSnapshot(state);
  }

  /** A snapshot of the group. */
  restore(state: Buffer, annex: Buffer): void {
    this.applySettings(annex);
    this.pullers.restore(this.settings.takePullers());
    this.restoreSnapshot(decodeConsumerState(state));
  }

  restoreSnapshot(state: ConsumerState): void {
    const { committed, store, retention } = this.consumer;
    const before = this.encodeState();
    restoreState(committed, state);
    // The state may be from a backup, and older than this member's idea of where the consumer began.
    if (!this.consumer.isLeader) this.consumer.skipList.clear();
    if (!before.equals(this.encodeState())) store?.markDirty();
    this.agree();
    retention.sweeps.ask('acked');
  }

  encodeState(): Buffer {
    return encodeConsumerState(stateView(this.consumer.committed), this.consumer.nowMs);
  }
}
