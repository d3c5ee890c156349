/** How much is assigned to each server. A stream is counted again when it has changed and somebody asks. */
import type { PeerId } from '../../../raft/words.ts';
import {
  type Assignment,
  accountOf,
  type ConsumerAssignment,
  type StreamAssignment,
} from '../group/assignment.ts';
import type { Assignments } from '../group/assignments.ts';
import type { Load } from './choose-peers.ts';
import { consumerHaPeers, targetPeers } from './peer-sets.ts';

export class Loads extends Map<PeerId, Load> {
  of(id: PeerId): Load {
    return this.get(id) ?? { streams: 0, ha: 0 };
  }

  add(id: PeerId, streams: number, ha: number): void {
    const before = this.of(id);
    this.set(id, { streams: before.streams + streams, ha: before.ha + ha });
  }
}

/** Of one stream with its consumers. */
export function loadsOfStream(
  stream: StreamAssignment,
  consumers: Iterable<ConsumerAssignment>,
): Loads {
  const loads = new Loads();
  for (const id of targetPeers(stream.group))
    loads.add(id, 1, stream.config.num_replicas > 1 ? 1 : 0);
  for (const consumer of consumers) {
    for (const id of consumerHaPeers(stream, consumer)) loads.add(id, 0, 1);
  }
  return loads;
}

export class PeerLoads {
  private readonly assignments: Assignments;
  private readonly total = new Loads();
  /** Both by stream and account. */
  private readonly counted = new Map<string, Loads>();
  private readonly changed = new Map<string, Assignment>();

  constructor(assignments: Assignments) {
    this.assignments = assignments;
    for (const one of assignments.all()) this.onChange(one);
  }

  onChange(assignment: Assignment): void {
    this.changed.set(`${assignment.stream} ${accountOf(assignment)}`, assignment);
  }

  of(id: PeerId): Load {
    for (const [key, one] of this.changed) this.count(key, accountOf(one), one.stream);
    this.changed.clear();
    return this.total.of(id);
  }

  private count(key: string, account: string, name: string): void {
    for (const [id, { streams, ha }] of this.counted.get(key) ?? [])
      this.total.add(id, -streams, -ha);
    this.counted.delete(key);
    const stream = this.assignments.stream(account, name);
    if (stream === undefined) return;
    const loads = loadsOfStream(stream, this.assignments.consumers(account, name));
    for (const [id, { streams, ha }] of loads) this.total.add(id, streams, ha);
    this.counted.set(key, loads);
  }
}
