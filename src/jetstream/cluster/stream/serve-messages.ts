/**
 * The leader's side of `$JSC.SYNC`: sends a member the messages that it lacks, as the store has them now, with gaps for
 * what is gone, and an empty message at the end. The member answers each one that has a reply subject.
 */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything } from '../../../store/stream-store.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { RaftGroup } from '../../groups/raft-group.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { Stream } from '../../stream/stream.ts';
import { type SyncRequest, syncSilenceMs } from './fetch-messages.ts';
import { encodeGap, encodeMessage, encodeSkip } from './stream-op.ts';
import { Wakeup } from './wakeup.ts';

/** Sent and not confirmed. Append entries wait behind it on the same connection. */
const windowBytes = 1 << 20;
/** A confirmation is asked for after so much. */
const confirmBytes = 128 << 10;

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
    const request = JSON.parse(body.toString()) as Partial<SyncRequest>;
    const { peer = '', first_seq: first = 1, last_seq: last = 0, min_applied = 0 } = request;
    if (group.applied < min_applied || stream.store.state().lastSequence < last) return;
    const wakeup = new Wakeup(stream.account.js.host.timers);
    const run = { to, last, wakeup, next: Math.max(first, 1), unconfirmed: 0, isOver: false };
    end(runs.get(peer));
    runs.set(peer, run);
    const inbox = `$JSC.ACK.${stream.account.ids.next()}.`;
    const sub = system.subscribe(`${inbox}*`, (subject, _reply, _header, complaint) => {
      run.unconfirmed -= Number(subject.slice(inbox.length));
      run.isOver ||= complaint.length > 0;
      wakeup.wake();
    });
    try {
      await this.sendAll(run, inbox);
    } finally {
      system.unsubscribe(sub);
      if (runs.get(peer) === run) runs.delete(peer);
    }
  }

  private async sendAll(run: Run, inbox: string): Promise<void> {
    const { store } = this.stream;
    const msg = new StoredMsg();
    let unasked = 0;
    while (run.next <= run.last) {
      while (run.unconfirmed >= windowBytes && !run.isOver) {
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
        run.unconfirmed += op.length;
        unasked += op.length;
        const reply = unasked >= confirmBytes ? `${inbox}${unasked}` : '';
        if (reply !== '') unasked = 0;
        this.system.publish(run.to, op, { reply });
      }
    }
    this.system.publish(run.to, emptyPayload);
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
