/**
 * A client of a simulated cluster: keeps its subscriptions over reconnects, as the official ones do, and
 * counts what each of them got. Messages have unique payloads.
 *
 * No subscription may get a message twice, with one exception that is in the nature of the protocol. A message that
 * waits behind a partition finds whoever is there when it arrives. So it may reach a client again that has
 * moved meanwhile, and the clients of a leaf node that has moved to another hub: each connection gets it once.
 */
import type { SimStream } from '../../../src/platform/sim/sim-stream.ts';
import { clusterOf, type SimCluster, type SimNode, wayUp } from './sim-cluster.ts';

export interface ClientSub {
  readonly client: ClusterClient;
  readonly sid: string;
  readonly subject: string;
  readonly queue: string;
  /** How often it got each payload. */
  readonly got: Map<string, number>;
  /** The way to the hub at the time when it got a payload. */
  readonly hubs: Map<string, string>;
}

const reconnectMs = 50;
/** Beyond that the tests do not look back. */
const rememberedMax = 100_000;
/** Whoever gets a message more often than that sees a loop. */
const circlesMax = 50;

export class ClusterClient {
  readonly name: string;
  readonly account: string;
  readonly subs = new Map<string, ClientSub>();
  readonly problems: string[] = [];
  node: SimNode | undefined;
  private readonly cluster: SimCluster;
  private readonly chooseNode: () => SimNode | undefined;
  private stream: SimStream | undefined;
  private text = '';
  private nextSid = 1;
  private sent = 0;
  private pongs: (() => void)[] = [];

  /** `chooseNode` says where to connect next; undefined while nobody is there. */
  constructor(
    cluster: SimCluster,
    name: string,
    account: string,
    chooseNode: () => SimNode | undefined,
  ) {
    this.cluster = cluster;
    this.name = name;
    this.account = account;
    this.chooseNode = chooseNode;
    this.connect();
  }

  get isConnected(): boolean {
    return this.stream !== undefined;
  }

  private connect(): void {
    const { platform } = this.cluster;
    const node = this.chooseNode();
    if (node === undefined) {
      platform.time.after(reconnectMs, () => this.connect());
      return;
    }
    this.node = node;
    this.text = '';
    this.pongs = [];
    const from = `10.0.1.${this.name.replace(/\D/g, '')}`;
    const stream = platform.network.dial(from, { address: node.address, port: 4222 });
    this.stream = stream;
    // A connection that was left may still be heard of.
    stream.handler = {
      onBytes: (count) => this.stream === stream && this.onBytes(count),
      onDrain() {},
      onClose: () => this.stream === stream && this.onClose(),
    };
    const login = this.account === '$G' ? {} : { user: this.account, pass: 'p' };
    const options = { verbose: false, pedantic: false, headers: true, protocol: 1, ...login };
    this.send(`CONNECT ${JSON.stringify(options)}\r\n`);
    for (const sub of this.subs.values()) {
      // What was on its way between servers may reach the new connection, too.
      sub.got.clear();
      sub.hubs.clear();
      this.sendSub(sub);
    }
  }

  private send(text: string): void {
    const bytes = Buffer.from(text, 'latin1');
    this.stream?.write(bytes, 0, bytes.length);
  }

  private sendSub({ subject, queue, sid }: ClientSub): void {
    this.send(`SUB ${subject}${queue === '' ? '' : ` ${queue}`} ${sid}\r\n`);
  }

  subscribe(subject: string, queue = ''): ClientSub {
    const sid = String(this.nextSid++);
    const sub: ClientSub = { client: this, sid, subject, queue, got: new Map(), hubs: new Map() };
    this.subs.set(sid, sub);
    this.sendSub(sub);
    return sub;
  }

  unsubscribe(sub: ClientSub): void {
    this.subs.delete(sub.sid);
    this.send(`UNSUB ${sub.sid}\r\n`);
  }

  /** Returns the payload by which the message is known. */
  publish(subject: string): string {
    const payload = `${this.name}-${++this.sent}`;
    if (this.node !== undefined) this.cluster.publishedIn.set(payload, clusterOf(this.node));
    this.send(`PUB ${subject} ${payload.length}\r\n${payload}\r\n`);
    return payload;
  }

  /** Resolves when the server has processed everything that was sent. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      this.pongs.push(resolve);
      this.send('PING\r\n');
    });
  }

  leave(): void {
    this.stream?.end();
    this.onClose();
  }

  // ---- stream ----

  private onBytes(count: number): void {
    const { buffer, headroom } = this.cluster.platform.network.target;
    this.text += buffer.latin1Slice(headroom, headroom + count);
    while (this.takeOne());
  }

  private onClose(): void {
    if (this.stream === undefined) return;
    this.stream = undefined;
    this.node = undefined;
    this.cluster.platform.time.after(reconnectMs, () => this.connect());
  }

  private takeOne(): boolean {
    const end = this.text.indexOf('\r\n');
    if (end < 0) return false;
    const [verb, subject = '', sid = '', ...rest] = this.text.slice(0, end).split(' ');
    if (verb === 'MSG') {
      const size = Number(rest.at(-1));
      if (this.text.length < end + 2 + size + 2) return false;
      this.take(subject, sid, this.text.slice(end + 2, end + 2 + size));
      this.text = this.text.slice(end + 2 + size + 2);
      return true;
    }
    if (verb === 'PING') this.send('PONG\r\n');
    else if (verb === 'PONG') this.pongs.shift()?.();
    // A reload took its account away: it tries elsewhere.
    else if (verb === '-ERR' && subject !== "'Authorization")
      this.problems.push(`${this.name}: ${this.text.slice(0, end)}`);
    this.text = this.text.slice(end + 2);
    return true;
  }

  private take(subject: string, sid: string, payload: string): void {
    const sub = this.subs.get(sid);
    if (sub === undefined) return;
    const times = (sub.got.get(payload) ?? 0) + 1;
    if (sub.got.size > rememberedMax) sub.got.clear();
    sub.got.set(payload, times);
    // Messages that go in circles multiply: nothing would come after them.
    if (times > circlesMax) throw new Error(`${payload} on ${subject} goes in circles`);
    if (times > 1 && !this.cameByAnotherHub(sub, payload)) {
      this.problems.push(
        `${this.name} got ${payload} on ${subject} ${times} times for ${sub.subject}`,
      );
    }
    sub.hubs.set(payload, this.hub);
    if (sub.queue !== '') this.noteGroup(sub.queue, payload);
  }

  /** Somebody chose the member, and nobody else has the message to give. */
  private noteGroup(queue: string, payload: string): void {
    const { served } = this.cluster;
    const key = `${this.account} ${queue} ${payload}`;
    const first = served.get(key);
    if (first !== undefined) {
      this.problems.push(`the group ${queue} got ${payload} twice: ${first} and ${this.name}`);
    }
    served.set(key, this.name);
  }

  private get hub(): string {
    return this.node === undefined ? '' : wayUp(this.cluster, this.node, this.account);
  }

  /** What was published in its own cluster never comes from the hub. */
  private cameByAnotherHub({ hubs }: ClientSub, payload: string): boolean {
    const { hub, node } = this;
    const isOwn = node !== undefined && this.cluster.publishedIn.get(payload) === clusterOf(node);
    return !isOwn && hub !== '' && hub !== hubs.get(payload);
  }
}
