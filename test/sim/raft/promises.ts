/**
 * What Raft promises, checked while it happens. Entries are compared by a hash of their content; what is kept is one
 * line per index, so a check costs the same after a million of them.
 */
import type { AppendEntry } from '../../../src/raft/append-entry.ts';
import { entryTypes } from '../../../src/raft/entry-list.ts';
import type { PeerId } from '../../../src/raft/words.ts';
import { entryAt, type Files, holds, lastOf } from './raft-disk.ts';

export class BrokenPromise extends Error {}

function mix(hash: number, value: number): number {
  const next = Math.imul(hash ^ value, 0x01000193);
  return (next ^ (next >>> 15)) >>> 0;
}

/** Of everything but the leader's term, which changes when it is sent again. */
export function digestOf({ term, previousTerm, previousIndex, entries }: AppendEntry): number {
  let hash = mix(mix(mix(0x811c9dc5, term), previousTerm), previousIndex);
  for (const { type, data } of entries) {
    hash = mix(hash, type);
    for (const byte of data) hash = mix(hash, byte);
  }
  return hash;
}

/** The state after an entry. Equal states come from equal histories. */
export const stateAfter = (state: number, entry: AppendEntry): number =>
  mix(state, digestOf(entry));

interface Committed {
  readonly term: number;
  readonly digest: number;
  /** Of the leader that committed it, with an entry of its own. */
  readonly inTerm: number;
}

export class Promises {
  private readonly leaders = new Map<number, PeerId>();
  /** By term and index. */
  private readonly entries = new Map<string, number>();
  private readonly committed: Committed[] = [];
  private readonly states: number[] = [];

  /** Of the last committed entry; 0: none. */
  get commit(): number {
    return this.committed.length - 1;
  }

  private fail(text: string): never {
    throw new BrokenPromise(text);
  }

  /** A term has one leader, and it has all that earlier terms committed. Who counts its votes late may be overtaken already. */
  onLeader(peer: PeerId, term: number, files: Files): void {
    const other = this.leaders.get(term) ?? peer;
    if (other !== peer) this.fail(`one leader per term: ${other} and ${peer} lead term ${term}`);
    if (this.leaders.has(term)) return;
    this.leaders.set(term, peer);
    const commit = this.committed.findLastIndex(({ inTerm }) => inTerm < term);
    if (commit > 0 && !holds(files, commit, this.committed[commit]!.term)) {
      this.fail(
        `leader completeness: ${peer} leads term ${term} without entry ${commit}, which is committed; its log ends at ${lastOf(files)}`,
      );
    }
  }

  /** The same term at the same index is the same entry, and so is all before it. */
  onStored(peer: PeerId, entry: AppendEntry): void {
    const index = entry.previousIndex + 1;
    const key = `${entry.term} ${index}`;
    const digest = digestOf(entry);
    const known = this.entries.get(key);
    if (known === undefined) this.entries.set(key, digest);
    else if (known !== digest) {
      this.fail(`log matching: ${peer} has another entry ${index} of term ${entry.term}`);
    }
  }

  /** No other entry is committed at this index. What a leader commits is durable on a quorum; followers give no disks. */
  onCommitted(peer: PeerId, index: number, files: Files, durable?: readonly Files[]): void {
    const inTerm = entryAt(files, index)?.term ?? 0;
    for (let at = this.committed.length; at <= index; at++) {
      const entry = entryAt(files, at);
      if (at === 0) this.committed.push({ term: 0, digest: 0, inTerm: 0 });
      else if (entry === undefined) this.fail(`${peer} commits ${at}, which it does not have`);
      else this.committed.push({ term: entry.term, digest: digestOf(entry), inTerm });
    }
    const { term, digest } = this.committed[index]!;
    const own = entryAt(files, index);
    if (own !== undefined && digestOf(own) !== digest) {
      this.fail(`nothing committed is lost: ${peer} commits another entry ${index}`);
    }
    if (durable === undefined) return;
    // Who forgot it since knows that, and its vote does not count without all others.
    const count = durable.filter((disk) => disk.isInDoubt || holds(disk, index, term)).length;
    if (count <= durable.length / 2) {
      this.fail(`durable: ${peer} commits ${index}, which ${count} of ${durable.length} have`);
    }
  }

  /** All state machines go through the same states. */
  onApplied(peer: PeerId, index: number, state: number): void {
    const known = this.states[index];
    if (known === undefined) this.states[index] = state;
    else if (known !== state) this.fail(`same state: ${peer} differs after entry ${index}`);
  }
}

/** Entries of clients in a log. */
export const isNormal = (entry: AppendEntry): boolean =>
  [...entry.entries].some(({ type }) => type === entryTypes.normal);
