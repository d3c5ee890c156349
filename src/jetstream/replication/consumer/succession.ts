/** What the clients of a consumer get when its leader changes: nothing after a handover, and otherwise the end of their pull requests. */

import { countOf, type Json, objectOf, textOf } from '../../../base/foreign-json.ts';
import { within } from '../../../platform/waits.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { resumeMemory, takeMemory, takePulls } from '../../consumer/leader/leader-memory.ts';
import { type PullLeft, statusHeader } from '../../consumer/leader/pull-request.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { HandoverNotes, proposeNotes } from '../handover-notes.ts';
import { encodeRequest } from './consumer-ops.ts';
import { endedStatus, type KnownPullers } from './known-pullers.ts';
import type { RaftCommitLog } from './raft-commit-log.ts';

type ConsumerView = Pick<
  Consumer,
  | 'account'
  | 'stream'
  | 'settings'
  | 'leader'
  | 'state'
  | 'marks'
  | 'skipList'
  | 'count'
  | 'complain'
  | 'nowMs'
  | 'steadyMs'
>;

const noPayload = Buffer.alloc(0);
const leadershipChange = statusHeader(409, 'Leadership Change');
/** No delivery times out during a handover, nor until the held acknowledgements have reached the successor. */
const putOffMs = { leaving: 60_000, elected: 300 } as const;
const countMsMax = 250;
/** How long the stream's replica here may take to reach that of the predecessor. It is over before the service begins. */
const levelMsMax = 50;

export class Succession {
  readonly notes = new HandoverNotes();
  private readonly consumer: ConsumerView;
  private readonly pullers: KnownPullers;
  private readonly hasNatsServer: () => boolean;
  /** The notes of the predecessor, between the election and the beginning of the service. */
  private inherited: Json[] = [];

  constructor(consumer: ConsumerView, pullers: KnownPullers, hasNatsServer: () => boolean) {
    this.consumer = consumer;
    this.pullers = pullers;
    this.hasNatsServer = hasNatsServer;
  }

  onElected(): void {
    this.inherited = this.notes.take();
  }

  /** Where the predecessor's list of `last_per_subject` ended, or 0 if it had none left. Undefined without a handover. */
  get listThrough(): number | undefined {
    const note = this.inherited.find(({ listThrough }) => listThrough !== undefined);
    return note && countOf(note.listThrough);
  }

  /**
   * Counts the pending messages. After a handover, a long count holds up only the deliveries, because held acknowledgements would
   * be dropped. The predecessor's number is reported meanwhile.
   */
  async count(): Promise<void> {
    const { count, account } = this.consumer;
    const note = this.inherited.find(({ pending }) => pending !== undefined);
    if (note === undefined) return count.recount();
    count.value = countOf(note.pending);
    const counted = this.countOn();
    await within(account.host.timers, countMsMax, counted);
    counted.catch((error: unknown) => this.consumer.complain(error));
  }

  private async countOn(): Promise<void> {
    const { count, stream, settings } = this.consumer;
    const note = this.inherited.find(({ filters }) => filters === settings.filters.join(' '));
    if (note?.count === undefined) return count.recount();
    const { pending, lastSequence, removed } = objectOf(note.count);
    const known = {
      pending: countOf(pending),
      lastSequence: countOf(lastSequence),
      removed: countOf(removed),
    };
    await stream.replica?.group.changes.until(() => count.removedSince(known) >= 0, levelMsMax);
    return this.consumer.settings === settings ? count.continueFrom(known) : count.recount();
  }

  /** Serves the pull requests that the last leader has handed over, and tells the other clients to ask again. */
  resume(log: RaftCommitLog): void {
    const { consumer } = this;
    const { leader } = consumer;
    const { waiting, sizes } = this.pullers;
    const notes = this.inherited.splice(0);
    if (leader === undefined) return;
    const ended = new Set(waiting);
    if (notes.length > 0) leader.ackWait.putOff(putOffMs.elected);
    else if (!this.hasNatsServer()) for (const reply of sizes.keys()) ended.add(reply);
    resumeMemory(consumer, leader, notes);
    for (const { pull } of notes) ended.delete(textOf(objectOf(pull).reply));
    for (const reply of ended) leader.sendStatus(reply, this.statusFor(sizes.get(reply)));
    // They leave the log before the first delivery, so that no later leader serves them again.
    log.onIdle();
  }

  onLeaving(): void {
    this.consumer.leader?.ackWait.putOff(putOffMs.leaving);
  }

  /** The last act of a leader. `isHeld`: the group has a successor that reads notes. */
  bequeath(log: RaftCommitLog, group: Pick<RaftGroup, 'propose'>, isHeld: boolean): void {
    const { consumer } = this;
    const { leader } = consumer;
    if (leader?.isServing !== true) {
      proposeNotes(group, this.inherited.splice(0));
      return;
    }
    // Requests have been charged for these messages, which their clients will not get.
    if (log.deferred.hasMessages) return;
    log.pulls.makeExact();
    log.onIdle();
    if (isHeld) proposeNotes(group, takeMemory(consumer, leader));
    else if (this.hasNatsServer()) this.bequeathPulls(log, group);
  }

  /** If a nats-server becomes the leader, it ignores the notes, and ends the requests that the log says are waiting. */
  private bequeathPulls(log: RaftCommitLog, group: Pick<RaftGroup, 'propose'>): void {
    const { consumer } = this;
    const pull = consumer.leader?.pull ?? null;
    // A member that began with a snapshot does not know the request yet.
    for (let request = pull?.waiting.head; request; request = request.next)
      log.propose(encodeRequest('waits', request.reply));
    const notes = takePulls(consumer, pull);
    // A pin ends with its leader there, and the client has to learn of that.
    if (consumer.settings.priority !== 'pinned_client') proposeNotes(group, notes);
  }

  /** The next leader notifies the pull requests that the group knows of. */
  onDeposed(waiting: Iterable<string>, sizes: ReadonlyMap<string, PullLeft> | undefined): void {
    for (const reply of waiting) {
      if (!this.pullers.waiting.has(reply))
        this.consumer.account.publish(reply, noPayload, this.statusFor(sizes?.get(reply)));
    }
  }

  /** A nats-server does not log the sizes, and with a wrong one the Go client would not pull again. */
  private statusFor(size: PullLeft | undefined): Buffer {
    return this.hasNatsServer() ? leadershipChange : endedStatus(size);
  }
}
