/**
 * Carries what servers tell each other of their readers, and knows which of them are still there.
 *
 * Each server numbers its messages, so a receiver notices that it has missed one. A server that knows of readers sends a message at
 * least twice a second. Silence is counted in ticks and not in time, so that a server which was paused does not blame the others.
 *
 *     JSON: [sender, its run, number, record…]
 */
import { countOf, listOf, parseJson, textOf } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import { scopes } from '../../../subject/subscription.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { isReachable } from '../place/reachable.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'host' | 'name' | 'self' | 'system' | 'peers'>;

const subject = '$JSC.TNATSD.READERS';
export const tickMs = 250;
const beatTicks = 2;
const silentTicksMax = 12;
const messageChars = 128 * 1024;
const sendersMax = 10_000;

export interface Sender {
  readonly peer: PeerId;
  readonly run: string;
  /** The number of its next message. */
  next: number;
  silentTicks: number;
  /** How often messages were missed. */
  gaps: number;
  /** This server knows all of its readers. */
  isComplete: boolean;
}

export class ReaderChannel {
  readonly senders = new Map<PeerId, Sender>();
  private readonly cluster: ClusterView;
  private readonly onRecords: (sender: Sender, records: readonly unknown[]) => void;
  private ownRun: string | undefined;
  private sent = 0;
  private outbox: string[] = [];
  private outboxChars = 0;
  private quietTicks = 0;

  constructor(cluster: ClusterView, onRecords: ReaderChannel['onRecords']) {
    this.cluster = cluster;
    this.onRecords = onRecords;
    cluster.system.subscribe(
      subject,
      (_subject, _reply, _header, payload) => this.process(payload),
      '',
      scopes.others,
    );
  }

  /** Another one each time JetStream starts on this server. */
  get run(): string {
    this.ownRun ??= this.cluster.js.host.random.bytes(6).toString('base64url');
    return this.ownRun;
  }

  /** The record leaves at the end of the turn, or with `flush`. */
  send(record: readonly unknown[]): void {
    const json = JSON.stringify(record);
    if (this.outbox.push(json) === 1) this.cluster.js.host.scheduler.endOfTurn(() => this.flush());
    this.outboxChars += json.length;
    if (this.outboxChars >= messageChars) this.cluster.js.host.deliverer.afterwards(this.flush);
  }

  readonly flush = (): void => {
    if (this.outbox.length > 0) this.publish();
  };

  private publish(): void {
    const { self, system } = this.cluster;
    const parts = [`"${self}"`, `"${this.run}"`, ++this.sent, ...this.outbox];
    this.outbox = [];
    this.outboxChars = 0;
    this.quietTicks = 0;
    system.publish(subject, Buffer.from(`[${parts.join()}]`));
  }

  tick(): void {
    for (const sender of this.senders.values()) sender.silentTicks++;
    if (++this.quietTicks >= beatTicks) this.publish();
  }

  private process(payload: Buffer): void {
    const [peer, run, number, ...records] = listOf(parseJson(payload.toString()));
    if (textOf(peer) === '' || peer === this.cluster.self) return;
    let sender = this.senders.get(textOf(peer));
    if (sender === undefined || sender.run !== run) sender = this.add(textOf(peer), textOf(run));
    if (number === 1) sender.isComplete = true;
    else if (number !== sender.next) {
      sender.isComplete = false;
      sender.gaps++;
    }
    sender.next = countOf(number) + 1;
    sender.silentTicks = 0;
    this.onRecords(sender, records);
  }

  /** Call it for a server that another one has named. Its silence counts from now. */
  expect(peer: PeerId, run: string): void {
    if (peer !== this.cluster.self && !this.senders.has(peer)) this.add(peer, run);
  }

  private add(peer: PeerId, run: string): Sender {
    const { senders } = this;
    const sender = { peer, run, next: 0, silentTicks: 0, gaps: 0, isComplete: false };
    if (!senders.delete(peer) && senders.size >= sendersMax)
      senders.delete(senders.keys().next().value!);
    senders.set(peer, sender);
    return sender;
  }

  isReachable(peer: PeerId): boolean {
    return isReachable(this.cluster, peer);
  }

  /** Whether that run has ended, or cannot be heard. */
  isGone(peer: PeerId, run: string): boolean {
    if (peer === this.cluster.self) return run !== this.run;
    const sender = this.senders.get(peer);
    return sender?.run !== run || sender.silentTicks > silentTicksMax || !this.isReachable(peer);
  }
}
