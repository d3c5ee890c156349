/**
 * Raft's promises in whole servers, checked after every step of every group: one leader per term, who has all that was
 * committed; the same entry at the same index; no vote or confirmation before what it stands for is durable.
 */
import { EffectWriter } from '../../../src/jetstream/replication/driver/effect-writer.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import {
  type RaftGroupHost,
  RaftGroups,
} from '../../../src/jetstream/replication/driver/raft-groups.ts';
import {
  earlyRequestIn,
  type GroupLink,
  requestIn,
} from '../../../src/jetstream/replication/driver/raft-transport.ts';
import type { StateMachine } from '../../../src/jetstream/replication/driver/state-machine.ts';
import type { AppendEntry } from '../../../src/raft/append-entry.ts';
import type { Outgoing } from '../../../src/raft/effects.ts';
import { digestOf } from '../raft/promises.ts';
import type { Findings } from './findings.ts';
import type { Patches } from './patches.ts';

interface GroupFacts {
  readonly leaders: Map<number, string>;
  readonly digests: Map<number, number>;
  /** The highest commit, and the term in which it was seen. */
  commit: number;
  term: number;
}

interface Durable {
  readonly term: number;
  readonly vote: string;
  readonly lastIndex: number;
}

const hostOf = (group: RaftGroup): RaftGroupHost => Reflect.get(group, 'host');
const durableOf = ({ core: { term, votedFor, lastIndex } }: RaftGroup): Durable => ({
  term,
  vote: votedFor,
  lastIndex,
});

export class RaftWatch {
  elections = 0;
  earlyWrites = 0;
  private readonly findings: Findings;
  private readonly groups = new Map<string, GroupFacts>();
  private readonly durable = new WeakMap<RaftGroup, Durable>();
  /** What will be durable when so many staged writes are. Asking for a callback would start a sync. */
  private readonly unsynced = new WeakMap<RaftGroup, { count: number; durable: Durable }[]>();

  constructor(patches: Patches, findings: Findings) {
    this.findings = findings;
    patches.around(RaftGroups, 'open', (groups, open, { name }, machine: StateMachine) => {
      const apply = machine.apply.bind(machine);
      machine.apply = (entry) => {
        this.onApply(name, groups.self, entry);
        return apply(entry);
      };
      return open();
    });
    patches.around(RaftGroup, 'carryOut', (group, carryOut, link: GroupLink) => {
      if (!this.durable.has(group)) this.watchLink(group, link);
      this.onStep(group);
      carryOut();
    });
    patches.around(EffectWriter, 'write', (writer, write, isConfirmedEarly: boolean) => {
      if (!write()) return false;
      const group: RaftGroup = Reflect.get(writer, 'member');
      if (isConfirmedEarly) this.earlyWrites++;
      const staged = { count: hostOf(group).writes.addedCount, durable: durableOf(group) };
      this.unsynced.set(group, [...this.takeSynced(group), staged]);
      return true;
    });
  }

  /** Notes what has become durable, and returns the rest. */
  private takeSynced(group: RaftGroup) {
    const list = this.unsynced.get(group) ?? [];
    while (list.length > 0 && list[0]!.count <= hostOf(group).writes.storedCount)
      this.durable.set(group, list.shift()!.durable);
    return list;
  }

  private factsOf(name: string): GroupFacts {
    const facts = this.groups.get(name) ?? {
      leaders: new Map(),
      digests: new Map(),
      commit: 0,
      term: 0,
    };
    this.groups.set(name, facts);
    return facts;
  }

  private onStep(group: RaftGroup): void {
    const { role, term, commitIndex, lastIndex, leader } = group.core;
    if (role !== 'leader') return;
    const facts = this.factsOf(group.name);
    const other = facts.leaders.get(term);
    if (other === undefined) this.elections++;
    else if (other !== leader)
      this.findings.add('raft', `${group.name} has two leaders in term ${term}`);
    facts.leaders.set(term, leader);
    if (other === undefined && term > facts.term && lastIndex < facts.commit) {
      this.findings.add(
        'raft',
        `${leader} leads ${group.name} in term ${term} without entry ${facts.commit}`,
      );
    }
    if (commitIndex > facts.commit) Object.assign(facts, { commit: commitIndex, term });
  }

  private onApply(name: string, peer: string, entry: AppendEntry): void {
    const { digests } = this.factsOf(name);
    const index = entry.previousIndex + 1;
    const digest = digestOf(entry);
    if (!digests.has(index)) digests.set(index, digest);
    if (digests.get(index) !== digest)
      this.findings.add('raft', `${peer} applies another entry ${index} of ${name}`);
  }

  private watchLink(group: RaftGroup, link: GroupLink): void {
    this.durable.set(group, durableOf(group));
    const send = link.send.bind(link);
    link.send = (outgoing) => {
      const { message } = outgoing;
      this.takeSynced(group);
      if (isTooEarly(outgoing, this.durable.get(group)!)) {
        this.findings.add(
          'synced',
          `${group.name} sends before its sync: ${JSON.stringify(message)}`,
        );
      }
      send(outgoing);
    };
  }
}

function isTooEarly({ to, message }: Outgoing, { term, vote, lastIndex }: Durable): boolean {
  if (message.kind === 'appendEntryResponse' && message.isEarly)
    return earlyRequestIn(to) === undefined || message.term > term;
  if (message.kind === 'appendEntryResponse' && message.isReceipt)
    return requestIn(to)?.startsWith('a receipt') !== true || message.term > term;
  if (message.kind === 'appendEntryResponse') return message.success && message.index > lastIndex;
  // A pre-vote promises nothing, so nothing is stored for it.
  const isVote = message.kind === 'voteResponse' && message.granted && !message.isPreVote;
  return isVote && (message.term > term || (message.term === term && vote === ''));
}
