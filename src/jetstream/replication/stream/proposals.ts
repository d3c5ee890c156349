/**
 * Hot: what the leader of a stream has proposed and not applied yet: the end of the stream, as the next message has to
 * be judged against it. Budget: one small record per message. Guarded by the bench rows `js-r3`.
 *
 * It lives for one term. All its ops stand in one log, in order and with no others in between. So each op that is
 * applied is the oldest one here, and what was judged against an op cannot commit without it.
 */

import { invariant } from '../../../base/invariant.ts';
import { giveBackMemory } from '../../../base/reused-memory.ts';
import type { NewMsg, PurgeRequest } from '../../../store/stream-store.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import {
  encodeGap,
  encodeInBatch,
  encodeMessage,
  encodePurge,
  encodeRemove,
  encodeSkip,
  MessageCompressor,
  messageOpBytes,
  type RemoveOp,
  writeMessage,
} from './stream-op.ts';

/**
 * nats-server leaves `Nats-Expected-Last-Msg-Id` to every member, whose answers differ when one has started again and
 * the last message is gone. This reply subject says that the leader has decided.
 */
export const validatedReply = '$JSC.JUDGED';

/** Without `js_raft_delete_range` each missing sequence is an op, but not beyond so many: they would fill the memory. */
const skipsMax = 1_000_000;

interface OfSubject {
  readonly subject: string;
  last: number;
  count: number;
}

interface Proposal {
  /** Of a message. */
  readonly of: OfSubject | undefined;
  readonly bytes: number;
  /** The sequence that it removes, or 0. */
  readonly removes: number;
  waiters:
    | { resolve(purged: number | Promise<number>): void; reject(error: Error): void }[]
    | undefined;
  next: Proposal | undefined;
}

export class Proposals {
  lastSequence: number;
  /** Ops; messages among them, and their bytes. */
  count = 0;
  msgs = 0;
  bytes = 0;
  readonly subjects = new Map<string, OfSubject>();
  readonly removing = new Set<number>();
  readonly group: RaftGroup;
  private readonly stream: string;
  private readonly failed: number;
  private readonly mayProposeGaps: () => boolean;
  private readonly compressor = new MessageCompressor();
  private oldest: Proposal | undefined;
  private newest: Proposal | undefined;
  private isLingering = false;
  /** Nothing may come between the messages of a batch. Undefined outside of one. */
  private behindBatch: RemoveOp[] | undefined;

  constructor(
    group: RaftGroup,
    stream: string,
    at: { lastSequence: number; failed: number },
    mayProposeGaps = (): boolean => true,
  ) {
    this.mayProposeGaps = mayProposeGaps;
    this.group = group;
    this.stream = stream;
    this.lastSequence = at.lastSequence;
    this.failed = at.failed;
  }

  /** `bytes`: what it counts in the store. Returns its sequence. */
  message(msg: NewMsg, bytes: number): number {
    const { subject, batch } = msg;
    this.skipThrough(msg.sequence - 1);
    this.proposeMessage(msg);
    let of = this.subjects.get(subject);
    if (of === undefined) this.subjects.set(subject, (of = { subject, last: 0, count: 0 }));
    of.last = ++this.lastSequence;
    of.count++;
    this.msgs++;
    this.bytes += bytes;
    this.note(of, bytes, 0);
    if (batch?.isLast === true) this.endBatch();
    else if (batch !== undefined) this.behindBatch ??= [];
    return this.lastSequence;
  }

  private proposeMessage(msg: NewMsg): void {
    const { group, compressor } = this;
    const head = {
      number: this.lastSequence + this.failed,
      subject: msg.sentAs || msg.subject,
      reply: msg.expectsMsgId === true ? validatedReply : '',
    };
    const size = messageOpBytes(head, msg);
    const compresses = compressor.wants(size);
    if (compresses || msg.batch !== undefined) {
      const plain = encodeMessage(head, msg);
      const op = compresses ? compressor.compress(plain) : plain;
      group.propose(msg.batch === undefined ? op : encodeInBatch(msg.batch, op));
      giveBackMemory(plain);
      giveBackMemory(op);
      return;
    }
    const proposed = group.proposing();
    if (proposed === undefined) return;
    const at = proposed.add(size);
    writeMessage(proposed.buffer, at, head, msg);
  }

  private endBatch(): void {
    const removals = this.behindBatch ?? [];
    this.behindBatch = undefined;
    for (const removal of removals) this.remove(removal);
  }

  skipThrough(through: number): void {
    const last = this.lastSequence;
    if (through <= last) return;
    this.lastSequence = through;
    const count = through - last;
    if (count > 1 && (count > skipsMax || this.mayProposeGaps()))
      this.add(encodeGap(last + 1, through));
    else
      for (let before = last; before < through; before++)
        this.add(encodeSkip(before + this.failed));
  }

  /** With `mayLinger` it waits a few milliseconds for other ops, unless somebody waits for it. */
  remove(removal: RemoveOp, mayLinger = false): void {
    this.removing.add(removal.sequence);
    if (this.behindBatch !== undefined) this.behindBatch.push(removal);
    else this.add(encodeRemove(this.stream, removal), removal.sequence, mayLinger);
  }

  purge(request: PurgeRequest): Promise<number> {
    const { filter, below, keep } = request;
    this.add(encodePurge(this.stream, { ...request, last: this.lastSequence }));
    // The stream begins there, also beyond its end.
    if ((filter === '' || filter === '>') && keep === 0) {
      this.lastSequence = Math.max(this.lastSequence, below - 1);
    }
    return this.settled();
  }

  private add(op: Buffer, removes = 0, mayLinger = false): void {
    if (mayLinger) this.group.proposeUnawaited(op);
    else this.group.propose(op);
    this.isLingering = mayLinger;
    this.note(undefined, 0, removes);
  }

  private note(of: OfSubject | undefined, bytes: number, removes: number): void {
    const proposal: Proposal = { of, bytes, removes, waiters: undefined, next: undefined };
    if (this.newest === undefined) this.oldest = proposal;
    else this.newest.next = proposal;
    this.newest = proposal;
    this.count++;
  }

  /** Resolves when the newest op is applied, with what it purged. Rejects with LeadershipLost. */
  settled(): Promise<number> {
    const { newest } = this;
    if (newest === undefined) return Promise.resolve(0);
    if (this.isLingering) this.group.hurry();
    this.isLingering = false;
    return new Promise((resolve, reject) => (newest.waiters ??= []).push({ resolve, reject }));
  }

  /** The oldest op is in the store. */
  onApplied(purged: number | Promise<number> = 0): void {
    invariant(this.oldest !== undefined, 'a leader applies only what it has proposed');
    const { of, bytes, removes, waiters, next } = this.oldest;
    // One that has grown old in the heap would keep all its successors from the young collector.
    this.oldest.next = undefined;
    this.oldest = next;
    if (next === undefined) this.newest = undefined;
    this.count--;
    if (of !== undefined) {
      this.msgs--;
      this.bytes -= bytes;
      if (--of.count === 0) this.subjects.delete(of.subject);
    } else this.removing.delete(removes);
    if (waiters !== undefined) for (const waiter of waiters) waiter.resolve(purged);
  }

  /** The term is over. */
  abandon(): void {
    const error = new LeadershipLost();
    for (let one = this.oldest; one !== undefined; one = one.next) {
      for (const waiter of one.waiters ?? []) waiter.reject(error);
    }
  }
}
