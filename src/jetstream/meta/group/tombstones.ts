/**
 * Which streams and consumers the meta log has deleted, or moved off a server. A snapshot only says what exists, so to a
 * server that was away a deletion looks like a meta group that has lost its state. A tombstone tells them apart: it is
 * made from an applied op and from nothing else, and is the only licence to delete files.
 *
 * Tombstones are hashes, so they reveal no names. The oldest are forgotten; files that needed them go to quarantine.
 */
import { createHash } from 'node:crypto';
import { isText, type Json, listOf, parseObject } from '../../../base/foreign-json.ts';
import type { AssetId } from '../../context/owner-file.ts';
import { idOf, relievedPeers } from './asset-id.ts';
import { type Assignment, accountOf, isReplicated, labelOf } from './assignment.ts';
import type { Assignments } from './assignments.ts';

/** `removed`: from the cluster. `moved`: to other servers. */
export type Departure = 'removed' | 'moved';

/** Of each kind, so that a flood of consumers does not push out the streams. */
export const tombstoneKeysMax = 12_000;
const kinds = ['streams', 'consumers', 'moves'] as const;
type Kind = (typeof kinds)[number];

/**
 * A time names an asset only within a scope. That of a stream is its label. That of a consumer includes which stream of
 * the name it belongs to, because a restored consumer has its old time.
 */
export function consumerScope(label: string, streamSync: string): string {
  return `${label} ${streamSync}`;
}

/** `peer`: whom it was moved off; empty for a removal. */
function keysOf(scope: string, { createdNs, group, sync }: AssetId, peer: string): string[] {
  const names = [group, sync, createdNs === 0n ? '' : `${scope} ${createdNs}`];
  return names
    .filter((name) => name !== '')
    .map((name) => createHash('sha256').update(`${peer} ${name}`).digest('base64url').slice(0, 12));
}

const groupOnly = (group: string): AssetId => ({ createdNs: 0n, group, sync: '' });

export class Tombstones {
  /** Counts changes of what `list` returns. */
  version = 0;
  private readonly own: Record<Kind, Set<string>> = {
    streams: new Set(),
    consumers: new Set(),
    moves: new Set(),
  };
  /** What other servers have told. */
  private readonly reported = new Set<string>();

  /** What has become of the copy that `peer` had; undefined: nothing is known. */
  find(scope: string, id: AssetId, peer: string): Departure | undefined {
    const has = (key: string): boolean =>
      this.reported.has(key) || kinds.some((kind) => this.own[kind].has(key));
    if (keysOf(scope, id, '').some(has)) return 'removed';
    return keysOf(scope, id, peer).some(has) ? 'moved' : undefined;
  }

  /** `consumers`: those that went with a stream. Only their Raft groups are outside of its folder. */
  onRemoved(assignment: Assignment, consumers: readonly Assignment[], state: Assignments): void {
    const kind = assignment.kind === 'stream' ? 'streams' : 'consumers';
    this.add(kind, this.keysFor(assignment, state, ''));
    for (const { group } of consumers)
      if (isReplicated(group)) this.add('consumers', keysOf('', groupOnly(group.name), ''));
  }

  /** `state` has `after`. */
  onAssigned(before: Assignment | undefined, after: Assignment, state: Assignments): void {
    if (before !== undefined) {
      for (const peer of relievedPeers(before, after))
        this.add('moves', this.keysFor(before, state, peer));
    }
    if (this.own.moves.size === 0 && this.reported.size === 0) return;
    // A server that gets it back may come to hold the last copy.
    for (const key of after.group.peers.flatMap((peer) => this.keysFor(after, state, peer))) {
      this.reported.delete(key);
      if (this.own.moves.delete(key)) this.version++;
    }
  }

  private keysFor(assignment: Assignment, state: Assignments, peer: string): string[] {
    const { group } = assignment;
    // Its state is never kept without an assignment; its Raft group may be found at a start.
    if (assignment.kind === 'consumer' && !assignment.config.durable_name)
      return isReplicated(group) ? keysOf('', groupOnly(group.name), peer) : [];
    const label = labelOf(assignment);
    const { sync = '' } = state.stream(accountOf(assignment), assignment.stream) ?? {};
    const scope = assignment.kind === 'stream' ? label : consumerScope(label, sync);
    return keysOf(scope, idOf(assignment), peer);
  }

  private add(kind: Kind, keys: readonly string[]): void {
    const known = this.own[kind];
    for (const key of keys) {
      if (known.has(key)) continue;
      if (known.size >= tombstoneKeysMax) known.delete(known.values().next().value ?? '');
      known.add(key);
      this.version++;
    }
  }

  /** For the own file, and for other servers. */
  list(server: string): Json {
    return { server, ...Object.fromEntries(kinds.map((kind) => [kind, [...this.own[kind]]])) };
  }

  /** Takes the lists of the own file. */
  restore(lists: Json): void {
    for (const kind of kinds) this.add(kind, listOf(lists[kind]).filter(isText));
  }

  /** Takes the JSON of what one of `servers` has listed, and returns which one it is. */
  learn(encoded: Buffer, servers: ReadonlySet<string>): string | undefined {
    const { server, ...lists } = parseObject(encoded.toString()) ?? {};
    if (!isText(server) || !servers.has(server)) return undefined;
    for (const kind of kinds) {
      for (const key of listOf(lists[kind]).slice(-tombstoneKeysMax))
        if (isText(key)) this.reported.add(key);
    }
    return server;
  }

  forgetReported(): void {
    this.reported.clear();
  }
}
