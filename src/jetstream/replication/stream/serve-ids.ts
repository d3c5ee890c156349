/** The sender's side of id-transfer.ts. Every replica responds, and all replicas of a server share one subscription. */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { SyncHost } from './fetcher.ts';
import { decodeIdsRequest, encodeIdsResponse, type IdsRequest, idsSubject } from './id-transfer.ts';
import type { ReplicatedStore } from './replicated-store.ts';
import { syncSilenceMs } from './sync-request.ts';

export interface IdsHost extends SyncHost {
  readonly store: Pick<ReplicatedStore, 'local'>;
}

interface Listener {
  readonly sub: Subscription;
  /** By the name of the group. */
  readonly servers: Map<string, IdServer>;
}

const listeners = new WeakMap<InternalClient, Listener>();

function listen(system: InternalClient, self: PeerId): Listener {
  const servers = new Map<string, IdServer>();
  const sub = system.subscribe(idsSubject(self), (_subject, reply, _header, body) => {
    if (reply === '') return;
    const request = decodeIdsRequest(body);
    system.publish(reply, servers.get(request.group)?.respond(request) ?? emptyPayload);
  });
  listeners.set(system, { sub, servers });
  return { sub, servers };
}

export class IdServer {
  private readonly host: IdsHost;
  private readonly knownThrough: () => number;
  /** When each member that has more to get asked last. */
  private askedMs: Map<PeerId, number> | undefined;

  constructor(host: IdsHost, knownThrough: () => number) {
    this.host = host;
    this.knownThrough = knownThrough;
  }

  open(): void {
    const { system, groups } = this.host.parts;
    (listeners.get(system) ?? listen(system, groups.self)).servers.set(this.host.group.name, this);
  }

  close(): void {
    const { parts, group } = this.host;
    const listener = listeners.get(parts.system);
    if (listener?.servers.get(group.name) !== this) return;
    listener.servers.delete(group.name);
    if (listener.servers.size > 0) return;
    parts.system.unsubscribe(listener.sub);
    listeners.delete(parts.system);
  }

  isServing(peer: PeerId): boolean {
    const askedMs = this.askedMs?.get(peer) ?? Number.NEGATIVE_INFINITY;
    return this.host.stream.host.clock.monotonicMs() - askedMs < syncSilenceMs;
  }

  respond({ peer, after, through, from }: IdsRequest): Buffer {
    const { stream, store, group } = this.host;
    const { dedupe } = stream.ingest;
    const {
      tailSequence: sequence,
      stagedLastTimeHi: timeHi,
      stagedLastTimeLo: timeLo,
    } = store.local;
    // A leader also has ids that are only proposed.
    const { ids, next } = dedupe.slice(from, after, Math.min(through, sequence));
    if (next === 0) this.askedMs?.delete(peer);
    else if (group.core.members.peers.includes(peer))
      (this.askedMs ??= new Map()).set(peer, stream.host.clock.monotonicMs());
    const id = dedupe.isErased(sequence) ? '' : dedupe.idOf(sequence);
    const end = { sequence, id, timeHi, timeLo };
    return encodeIdsResponse({ next, isComplete: this.knownThrough() >= through, end, ids });
  }
}
