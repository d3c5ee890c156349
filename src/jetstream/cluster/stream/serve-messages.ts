/**
 * The sender's side of `$JSC.SYNC`: sends a member the messages that it lacks, as the store has them now, with gaps for
 * what is gone, and an empty message at the end. The member answers each one that has a reply subject.
 */

import { countOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything } from '../../../store/stream-store.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { RaftGroup } from '../../groups/raft-group.ts';
import type { JetStream } from '../../jetstream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { Stream } from '../../stream/stream.ts';
import { encodeCorrection } from './correction.ts';
import { decodeSyncRequest, syncSilenceMs } from './fetch-messages.ts';
import { encodeGap, encodeMessage, encodeSkip } from './stream-op.ts';
import { Wakeup } from './wakeup.ts';

/** Sent and not confirmed. Append entries wait behind it on the same connection. */
const windowBytesMax = 1 << 20;
/** The same for all runs of a server, unless `max_outstanding_catchup` says otherwise. */
const outstandingBytesMax = 64 << 20;
const confirmationsPerWindow = 8;
const runCounts = new WeakMap<JetStream, number>();

interface Run {
  readonly to: string;
  readonly last: number;
  readonly wakeup: Wakeup;
  next: number;
  unconfirmed: number;
  isOver: boolean;
}

export class MessageServer {
  private readonly stream: Stream;
  private readonly group: RaftGroup;
  private readonly system: InternalClient;
  private readonly sub: Subscription;
  /** By peer. */
  private readonly runs = new Map<string, Run>();

  constructor(stream: Stream, group: RaftGroup, system: InternalClient, subject: string) {
    this.stream = stream;
    this.group = group;
    this.system = system;
    this.sub = system.subscribe(subject, (_subject, reply, _header, body) => {
      // What is no request, or cannot be read, gets silence: the member asks again.
      if (reply !== '') this.serve(reply, body).catch(() => {});
    });
  }

  /** Sequences that this peer is still to be sent. */
  lagOf(peer: string): number {
    const run = this.runs.get(peer);
    return run === undefined ? 0 : run.last - run.next + 1;
  }

  close(): void {
    this.system.unsubscribe(this.sub);
    for (const run of this.runs.values()) end(run);
  }

  private async serve(to: string, body: Buffer): Promise<void> {
    const { stream, system, runs, group } = this;
    const request = decodeSyncRequest(body);
    if (request === undefined) return;
    const { peer, first_seq: first, last_seq: last, min_applied } = request;
    group.act((core) => core.learnCommit(min_applied, request.min_term ?? 0));
    if (stream.replica?.lacks !== 0) return;
    if (group.applied < min_applied || stream.store.state().lastSequence < last) return;
    const wakeup = new Wakeup(stream.account.js.host.timers);
    const run = { to, last, wakeup, next: Math.max(first, 1), unconfirmed: 0, isOver: false };
    end(runs.get(peer));
    runs.set(peer, run);
    const inbox = `$JSC.ACK.${stream.account.ids.next()}.`;
    const sub = system.subscribe(`${inbox}*`, (subject, _reply, _header, complaint) => {
      run.unconfirmed -= countOf(Number(subject.slice(inbox.length)));
      run.isOver ||= complaint.length > 0;
      wakeup.wake();
    });
    const { js } = stream.account;
    runCounts.set(js, (runCounts.get(js) ?? 0) + 1);
    try {
      await this.sendAll(run, inbox);
      if (run.next <= last) return;
      if (request.min_term !== undefined) await this.sendCorrection(to);
      system.publish(to, emptyPayload);
    } finally {
      runCounts.set(js, runCounts.get(js)! - 1);
      system.unsubscribe(sub);
      if (runs.get(peer) === run) runs.delete(peer);
    }
  }

  private get windowBytes(): number {
    const { js } = this.stream.account;
    const { maxCatchup } = js.host.options.jetstream;
    const total = maxCatchup > 0 ? Number(maxCatchup) : outstandingBytesMax;
    return Math.min(windowBytesMax, total / runCounts.get(js)!);
  }

  private async sendAll(run: Run, inbox: string): Promise<void> {
    const { store } = this.stream;
    const msg = new StoredMsg();
    let unasked = 0;
    while (run.next <= run.last) {
      while (run.unconfirmed >= this.windowBytes && !run.isOver) {
        if (!(await run.wakeup.within(syncSilenceMs))) return;
      }
      if (run.isOver) return;
      const read = store.readNext(run.next, everything, msg);
      if (read === 'damaged') return;
      if (read === 'cold') await store.warmNext(run.next, everything);
      else if (read === 'none' || msg.sequence > run.last) this.sendGap(run, run.last);
      else {
        const { sequence, timeHi, timeLo } = msg;
        const content = { header: msg.header(), payload: msg.payload(), timeHi, timeLo };
        const op = encodeMessage(sequence, msg.subject(), content);
        this.sendGap(run, sequence - 1);
        run.next++;
        unasked += op.length;
        const asked = unasked * confirmationsPerWindow >= this.windowBytes ? unasked : 0;
        run.unconfirmed += asked;
        unasked -= asked;
        const reply = asked > 0 ? `${inbox}${asked}` : '';
        this.system.publish(run.to, op, { reply });
      }
    }
  }

  private sendCorrection(to: string): Promise<void> {
    return this.group.queue.pause(async () => {
      const state = await this.stream.replica?.encodeState();
      if (state !== undefined) this.system.publish(to, encodeCorrection(this.group.applied, state));
    });
  }

  private sendGap(run: Run, last: number): void {
    if (last < run.next) return;
    this.system.publish(run.to, last === run.next ? encodeSkip(last) : encodeGap(run.next, last));
    run.next = last + 1;
  }
}

function end(run: Run | undefined): void {
  if (run === undefined) return;
  run.isOver = true;
  run.wakeup.wake();
}
