/**
 * The sender's side of `$JSC.SYNC`: sends a member the messages that it lacks (message-run.ts), and an empty message at
 * the end. The member answers each one that has a reply subject.
 */

import type { InternalClient } from '../../../deliver/internal-client.ts';
import { headsOf } from '../../../store/stream-store.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { Stream } from '../../local/stream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { encodeCorrection } from './correction.ts';
import { MessageRun } from './message-run.ts';
import { decodeSyncRequest, type SyncRequest } from './sync-request.ts';

/** Sent and not confirmed, by all runs of a server, unless `max_outstanding_catchup` says otherwise. */
const outstandingBytesMax = 64 << 20;
const runCounts = new WeakMap<JetStream, number>();

export class MessageServer {
  private readonly stream: Stream;
  private readonly group: RaftGroup;
  private readonly system: InternalClient;
  private readonly sub: Subscription;
  /** By peer. */
  private readonly runs = new Map<string, MessageRun>();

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
    return this.runs.get(peer)?.lag ?? 0;
  }

  close(): void {
    this.system.unsubscribe(this.sub);
    for (const run of this.runs.values()) run.end();
  }

  private async serve(to: string, body: Buffer): Promise<void> {
    const { stream, group } = this;
    const request = decodeSyncRequest(body);
    if (request === undefined) return;
    const { last_seq: last, min_applied, min_term } = request;
    group.act((core) => core.learnCommit(min_applied, min_term ?? 0));
    if (stream.replica?.rights.isCopied !== true || stream.store.isLagging) return;
    if (group.applied < min_applied || stream.store.state().lastSequence < last) return;
    if (!(await this.sendAll(request, to))) return;
    if (min_term !== undefined) await this.sendCorrection(to);
    this.system.publish(to, emptyPayload);
  }

  private async sendAll(request: SyncRequest, to: string): Promise<boolean> {
    const { stream, system, runs } = this;
    const { js, ids } = stream.account;
    const inbox = `$JSC.ACK.${ids.next()}`;
    const windowBytesMax = (): number => outstandingBytesOf(js) / runCounts.get(js)!;
    const takesStubs = stream.offload !== undefined && stream.offload.id === request.stubs_of;
    const store = takesStubs ? headsOf(stream.store) : stream.store;
    const parts = { store, system, time: js.host, inbox, windowBytesMax };
    const run = new MessageRun(parts, request, to);
    runs.get(request.peer)?.end();
    runs.set(request.peer, run);
    runCounts.set(js, (runCounts.get(js) ?? 0) + 1);
    try {
      return await run.sendAll();
    } finally {
      runCounts.set(js, runCounts.get(js)! - 1);
      if (runs.get(request.peer) === run) runs.delete(request.peer);
    }
  }

  private async sendCorrection(to: string): Promise<void> {
    // The state needs a settled store, and the log must not stand still while that takes long.
    while (this.stream.store.isLagging) await this.stream.store.settled();
    return this.group.queue.pause(async () => {
      const state = await this.stream.replica?.encodeSettledState();
      if (state !== undefined) this.system.publish(to, encodeCorrection(this.group.applied, state));
    });
  }
}

/** A member that hangs must not make its route a slow consumer. */
function outstandingBytesOf({ host: { options } }: JetStream): number {
  const { maxCatchup } = options.jetstream;
  const wanted = maxCatchup > 0 ? Number(maxCatchup) : outstandingBytesMax;
  return Math.min(wanted, Number(options.maxPending) / 2);
}
