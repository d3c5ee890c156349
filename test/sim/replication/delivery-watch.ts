/**
 * What a delivery promises, checked whenever a replicated consumer lets a message out. Every later leader has the entry of that
 * delivery, unless a machine has lost power or data since it was proposed. With `max_deliver`, `max_ack_pending: 1`, order per key or dead letters, the
 * entry is committed.
 */
import type { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import type { RaftCommitLog } from '../../../src/jetstream/replication/consumer/raft-commit-log.ts';
import { UncommittedDeliveries } from '../../../src/jetstream/replication/consumer/uncommitted-deliveries.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { damagedNodes } from './damage.ts';
import type { Findings } from './findings.ts';
import type { Patches } from './patches.ts';

interface Sent {
  /** The number of ops up to the end of the entry. */
  readonly ops: number;
  readonly index: number;
  readonly term: number;
  /** `DeliveryWatch.losses` when it left. */
  readonly losses: number;
}

export class DeliveryWatch {
  /** Messages that left before their entry was committed. */
  early = 0;
  private readonly findings: Findings;
  private readonly nodes: readonly SimJsNode[];
  private readonly sent = new WeakMap<RaftCommitLog, Sent[]>();
  /** By group: the last entry whose message has left. */
  private readonly released = new Map<string, Sent>();

  constructor(patches: Patches, findings: Findings, nodes: readonly SimJsNode[]) {
    this.findings = findings;
    this.nodes = nodes;
    patches.around(RaftGroup, 'sendProposed', (group, send) => {
      send();
      this.onSent(group);
    });
    patches.around(UncommittedDeliveries, 'send', (outlet, send, { after }) => {
      this.onRelease(outlet['ops'] as RaftCommitLog, after);
      send();
    });
    patches.around(RaftGroup, 'carryOut', (group, carryOut) => {
      if (group.core.role === 'leader') this.onLeaderStep(group);
      carryOut();
    });
  }

  /** It grows with each power failure, and with each server whose files are damaged. */
  private get losses(): number {
    return this.nodes.reduce((sum, node) => sum + node.boots + Number(damagedNodes.has(node)), 0);
  }

  private onSent({ machine, core }: RaftGroup): void {
    const log: RaftCommitLog | undefined = Reflect.get(machine, 'log');
    if (log === undefined) return;
    const sent = this.sent.get(log) ?? [];
    sent.push({ ops: log.proposed, index: core.lastIndex, term: core.term, losses: this.losses });
    this.sent.set(log, sent);
  }

  private onRelease(log: RaftCommitLog, op: number): void {
    const { name, core, rules } = log['group'];
    // A consumer that goes on alone has written its state.
    if (log['isEnded'] || op <= log['applied']) return;
    const sent = this.sent.get(log) ?? [];
    while (sent.length > 0 && sent[0]!.ops < op) sent.shift();
    const [entry] = sent;
    const { max_deliver = 0, max_ack_pending, metadata } = (log['consumer'] as Consumer).config;
    const hasFeature = /"tnatsd\.(order|dead_letter)"/.test(JSON.stringify(metadata ?? {}));
    this.early++;
    if (entry === undefined) this.fail(`${name} delivers before it has sent the entry`);
    else if (
      (max_deliver > 0 || Number(max_ack_pending) === 1 || hasFeature) &&
      entry.index > core.commitIndex
    )
      this.fail(`${name} delivers before entry ${entry.index} is committed`);
    else if (rules.inMemory !== true) this.released.set(name, entry);
  }

  private onLeaderStep({ name, core }: RaftGroup): void {
    const entry = this.released.get(name);
    if (entry === undefined || core.term <= entry.term) return;
    this.released.delete(name);
    const { index, term } = entry;
    const hasEntry = index <= core.baseIndex || core.describe(index).term === term;
    if (!hasEntry && entry.losses === this.losses)
      this.fail(`the leader of ${name} in term ${core.term} lacks the delivery in entry ${index}`);
  }

  private fail(text: string): void {
    this.findings.add('deliveries', text);
  }
}
