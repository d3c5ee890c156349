/**
 * A member's side of `$JSC.SYNC`, through which it gets all messages that do not come from its log. They must arrive without a
 * hole, so that one which the network lost is not taken for a deleted one.
 *
 * Two things go beyond nats-server, which ignores them. Without a leader the other members respond: this one may have the best
 * log, and then nobody else can be elected. And the sender ends with its state of that moment (correction.ts).
 */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import { Waits } from '../../../platform/waits.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { Stream } from '../../local/stream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { RaftGroups } from '../driver/raft-groups.ts';
import { indexOfCorrection, isCorrection, stateOfCorrection } from './correction.ts';
import { isPack, unpack } from './op-pack.ts';
import { decodeGap, MessageOp, streamOps } from './stream-op.ts';
import type { StreamState } from './stream-state.ts';
import { leaderlessSubject, type SyncRequest, syncSilenceMs } from './sync-request.ts';

export interface SyncHost {
  readonly stream: Stream;
  readonly committer: DeferredCommitter;
  readonly group: RaftGroup;
  readonly parts: {
    readonly groups: RaftGroups;
    readonly system: InternalClient;
    readonly syncSubject: string;
  };
}

export interface SyncRange {
  readonly first: number;
  readonly last: number;
  /** The sender must have applied it. */
  readonly index: number;
}

export interface Receiver {
  /** Otherwise the bytes of a message are reused after `take`, unless it is the last one. */
  readonly keepsMessages: boolean;
  /** The sequence that it needs next. */
  next(): number;
  /** Gets that message, or none if the sender has no message from there to `last`. It returns false to end the request. */
  take(last: number, msg: MessageOp | undefined): boolean;
  /** The sender has finished. A nats-server sends no correction. */
  onEnd?(correction: Buffer | undefined): void;
}

/** The state of another member when it had applied `index`. */
export interface ReportedState {
  readonly index: number;
  readonly state: StreamState;
  /** Both as a correction. */
  readonly bytes: Buffer;
}

const messageOps: readonly unknown[] = [streamOps.message, streamOps.compressed, streamOps.stub];

/** It makes one request at a time, and does not repeat it. */
export class Fetcher {
  isCancelled = false;
  private readonly host: SyncHost;
  private readonly wakeup: Waits;

  constructor(host: SyncHost) {
    this.host = host;
    this.wakeup = new Waits(host.stream.host.timers);
  }

  /** On the way back it wants whole messages. */
  private get takesStubs(): boolean {
    return this.host.stream.offload?.direction === 'bucket';
  }

  cancel(): void {
    this.isCancelled = true;
    this.wakeup.wake();
  }

  /** Resolves at the end of the range, at a hole, or when nothing comes any more. */
  fetch(range: SyncRange, receiver: Receiver): Promise<void> {
    let op = new MessageOp();
    return this.ask(range, (bytes) => {
      const found = this.decode(bytes, op);
      if (found === undefined) {
        receiver.onEnd?.(isCorrection(bytes) ? bytes : undefined);
        return false;
      }
      const next = receiver.next();
      // Several members may respond.
      if (found.last < next || next > range.last) return true;
      if (found.first > next) return false;
      if (receiver.keepsMessages || found.last >= range.last) op = new MessageOp();
      return receiver.take(Math.min(found.last, range.last), found.msg);
    });
  }

  /** A request for no messages is answered with the state alone. */
  async askState(last: number, index: number): Promise<ReportedState | undefined> {
    let bytes: Buffer | undefined;
    await this.ask({ first: last + 1, last, index }, (response) => {
      if (isCorrection(response)) bytes = response;
      return false;
    });
    try {
      return bytes && { index: indexOfCorrection(bytes), state: stateOfCorrection(bytes), bytes };
    } catch (error) {
      if (error instanceof StoreFormatError) return undefined;
      throw error;
    }
  }

  /** Returns undefined at the end, and for bytes that cannot be decoded. */
  private decode(
    bytes: Buffer,
    op: MessageOp,
  ): { first: number; last: number; msg?: MessageOp | undefined } | undefined {
    try {
      if (bytes[0] === streamOps.gap) return decodeGap(bytes);
      if (!messageOps.includes(bytes[0])) return undefined;
      const { number, subject } = op.decodeFetched(bytes, this.takesStubs);
      return { first: number, last: number, msg: subject === '' ? undefined : op };
    } catch {
      return undefined;
    }
  }

  /** `take` gets each op, the correction and the empty end, and returns false to end the request. */
  private async ask(request: SyncRange, take: (bytes: Buffer) => boolean): Promise<void> {
    const { system, syncSubject } = this.host.parts;
    if (this.isCancelled) return;
    const reply = `$JSC.R.${this.host.stream.account.ids.next()}`;
    let heard = -1;
    let count = 0;
    const sub = system.subscribe(reply, (_subject, confirm, _header, bytes) => {
      if (sub.closed || this.isCancelled) return;
      count++;
      if (isPack(bytes) ? unpack(bytes, take) : take(bytes)) this.confirm(confirm);
      else {
        system.unsubscribe(sub);
        this.wakeup.wake();
      }
    });
    const body = Buffer.from(JSON.stringify(this.requestOf(request)));
    const subjects = [syncSubject, leaderlessSubject(syncSubject)];
    const hasInterest = subjects.filter((to) => system.publish(to, body, { reply }) > 0).length > 0;
    while (hasInterest && heard < count && !sub.closed && !this.isCancelled) {
      heard = count;
      await this.wakeup.untilWoken(syncSilenceMs);
    }
    system.unsubscribe(sub);
  }

  private requestOf({ first, last, index }: SyncRange): SyncRequest {
    const { group, parts, stream } = this.host;
    return {
      peer: parts.groups.self,
      first_seq: first,
      last_seq: last,
      delete_ranges: true,
      min_applied: index,
      min_term: group.core.describe(index).term,
      packs: true,
      stubs_of: this.takesStubs ? stream.offload?.id : undefined,
    };
  }

  /** The leader sends no faster than the disk takes it. */
  private confirm(subject: string): void {
    if (subject === '') return;
    const { committer, parts } = this.host;
    const send = (): void => void parts.system.publish(subject, emptyPayload);
    if (committer.hasBackPressure) committer.whenDurable().then(send, () => {});
    else send();
  }
}
