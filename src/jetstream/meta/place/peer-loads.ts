/** How much is assigned to each server. A stream is counted again when it has changed and somebody asks. */

import { atOnce, type Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import { reservedBytesOf } from '../../config/offload-keys.ts';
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
    return this.get(id) ?? { streams: 0, ha: 0, leaders: 0, file: 0, memory: 0 };
  }

  add(id: PeerId, load: Partial<Load>, times = 1): void {
    const sum = { ...this.of(id) };
    for (const key of ['streams', 'ha', 'leaders', 'file', 'memory'] as const)
      sum[key] += times * (load[key] ?? 0);
    this.set(id, sum);
  }
}

/** Of one stream with its consumers. */
export function loadsOfStream(
  stream: StreamAssignment,
  consumers: Iterable<ConsumerAssignment>,
): Loads {
  const loads = new Loads();
  const { num_replicas, storage } = stream.config;
  const own = {
    streams: 1,
    ha: num_replicas > 1 ? 1 : 0,
    [storage]: Math.max(0, Number(reservedBytesOf(stream.config))),
  };
  for (const id of targetPeers(stream.group)) loads.add(id, own);
  if (stream.group.preferred) loads.add(stream.group.preferred, { leaders: 1 });
  for (const consumer of consumers) {
    for (const id of consumerHaPeers(stream, consumer)) loads.add(id, { ha: 1 });
  }
  return loads;
}

const pieceAssets = 256;

export class PeerLoads {
  private readonly assignments: Assignments;
  private readonly total = new Loads();
  /** Both by stream and account. */
  private readonly counted = new Map<string, Loads>();
  private readonly changed = new Map<string, Assignment>();

  constructor(assignments: Assignments) {
    this.assignments = assignments;
    for (const one of assignments.all()) if (one.kind === 'stream') this.onChange(one);
  }

  onChange(assignment: Assignment): void {
    this.changed.set(`${assignment.stream} ${accountOf(assignment)}`, assignment);
  }

  of(id: PeerId): Load {
    if (this.changed.size > 0) atOnce(this.countChanged());
    return this.total.of(id);
  }

  *countChanged(): Pieces<void> {
    let assets = 0;
    for (const [key, one] of this.changed) {
      this.changed.delete(key);
      this.count(key, accountOf(one), one.stream);
      assets += 1 + this.assignments.consumerCount(accountOf(one), one.stream);
      if (assets < pieceAssets) continue;
      assets = 0;
      yield;
    }
  }

  private count(key: string, account: string, name: string): void {
    for (const [id, load] of this.counted.get(key) ?? []) this.total.add(id, load, -1);
    this.counted.delete(key);
    const stream = this.assignments.stream(account, name);
    if (stream === undefined) return;
    const loads = loadsOfStream(stream, this.assignments.consumers(account, name));
    for (const [id, load] of loads) this.total.add(id, load);
    this.counted.set(key, loads);
  }
}
