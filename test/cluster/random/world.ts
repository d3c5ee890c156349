/**
 * Servers of the kinds asked for with clients on them, which do what a plan says and write down what they get.
 * Each message is published several times, so that it shows which members a queue group has.
 */
import { startTarget, type Target, type TargetKind } from '../../conformance/target.ts';
import { LineClient } from '../line-client.ts';
import { type Message, mask, messagesIn } from './received.ts';
import { type ClientPlan, groups, type Interest, type Publication, type Round } from './traffic.ts';

export const copies = 16;

/** What came, as text, and how often. */
export type Seen = Map<string, number>;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export class World {
  readonly kinds: readonly TargetKind[];
  private readonly plans: readonly ClientPlan[];
  private readonly interest = new Map<string, Interest>();
  private targets: Target[] = [];
  private clients: LineClient[] = [];
  private links: readonly string[] = [];

  constructor(kinds: readonly TargetKind[], plans: readonly ClientPlan[]) {
    this.kinds = kinds;
    this.plans = plans;
  }

  async start(links: readonly string[], accounts: string): Promise<void> {
    this.links = links;
    for (const [i, kind] of this.kinds.entries()) {
      this.targets.push(await startTarget(kind, { text: this.textOf(i, accounts) }));
    }
    await pause(1_500);
    this.clients = await Promise.all(this.plans.map((_, i) => this.login(i)));
  }

  private readonly textOf = (i: number, accounts: string): string =>
    `server_name: n${i + 1}\n${this.links[i]}\n${accounts}`;

  private async login(i: number): Promise<LineClient> {
    const { server, user } = this.plans[i]!;
    const port = this.targets[server]!.clientPort;
    const client = await LineClient.login(port, { user, pass: 'p', name: `c${i}` });
    client.send(`SUB inbox.${i}.> 1\r\n`);
    for (const one of this.interest.values()) if (one.client === i) client.send(lineOf(one));
    await client.flush();
    return client;
  }

  /** Gives all servers other accounts. Returns what they say, and who had to go. */
  async reload(accounts: string): Promise<Seen> {
    const seen: Seen = new Map();
    for (const [i, target] of this.targets.entries()) {
      note(seen, `n${i + 1}: ${await target.reload(this.textOf(i, accounts))}`);
    }
    await pause(300);
    for (const [i, client] of this.clients.entries()) {
      if (!client.closed) continue;
      note(seen, `client ${i} is closed`);
      this.clients[i] = await this.login(i);
    }
    return seen;
  }

  async change({ subscribe, unsubscribe }: Round): Promise<void> {
    for (const one of subscribe) {
      this.interest.set(`${one.client} ${one.sid}`, one);
      this.clients[one.client]!.send(lineOf(one));
    }
    for (const { client, sid } of unsubscribe) {
      this.interest.delete(`${client} ${sid}`);
      this.clients[client]!.send(`UNSUB ${sid}\r\n`);
    }
    await this.gather(new Map());
  }

  /** Publishes, lets everybody answer who is asked, and tells who got what. */
  async publish(publications: readonly Publication[]): Promise<Seen> {
    const seen: Seen = new Map();
    await this.gather(new Map());
    for (const [n, one] of publications.entries()) {
      this.clients[one.client]!.send(linesOf(one, n).repeat(copies));
    }
    for (const [i, { reply, payload }] of this.responders(await this.gather(seen))) {
      const answer = `re ${payload}`;
      this.clients[i]!.send(`PUB ${reply} ${answer.length}\r\n${answer}\r\n`);
    }
    await this.gather(seen);
    return seen;
  }

  /** One subscription, or one group, answers each request: of several answers to a service any may be the first. */
  private responders(received: readonly [number, Message][]): [number, Message][] {
    const rank = (i: number, sid: number): string => {
      const one = this.interest.get(`${i} ${sid}`);
      return one === undefined || one.queue === '' ? `0 ${i} ${sid}` : `1 ${one.queue}`;
    };
    const first = new Map<string, string>();
    const asked = received.filter(([, one]) => one.reply !== '' && /^t\d+$/.test(one.payload));
    for (const [i, { sid, payload }] of asked) {
      const own = rank(i, sid);
      if (own < (first.get(payload) ?? '~')) first.set(payload, own);
    }
    return asked.filter(([i, { sid, payload }]) => first.get(payload) === rank(i, sid));
  }

  /** What came until nothing comes any more. */
  private async gather(seen: Seen): Promise<[number, Message][]> {
    const all: [number, Message][] = [];
    for (let quiet = 0; quiet < 3;) {
      await pause(30);
      const texts = await Promise.all(this.clients.map(readOn));
      quiet = texts.every((text) => text === '') ? quiet + 1 : 0;
      for (const [i, text] of texts.entries()) {
        for (const message of messagesIn(text, (line) => note(seen, errorOf(i, line)))) {
          all.push([i, message]);
          this.write(seen, i, message);
        }
      }
    }
    return all;
  }

  private write(seen: Seen, i: number, message: Message): void {
    const queue = this.interest.get(`${i} ${message.sid}`)?.queue ?? '';
    const { subject, reply, header, payload } = message;
    // Not every member of a group may be able to answer.
    const asked = payload.slice('re '.length);
    const isChance = groups.some((group) => seen.has(`group ${group} ${asked}`));
    const what = mask(`${subject} [${reply}] ${header}|${payload}`);
    if (queue === '') note(seen, `${isChance ? '~ ' : ''}${i} (${message.sid}) ${what}`);
    else {
      note(seen, `${isChance ? '~ ' : ''}group ${queue} ${mask(payload)}`);
      note(seen, `~ ${i} ${queue} ${what}`);
    }
  }

  /** The clients, and what they subscribe to. */
  state(): string {
    const subs = [...this.interest.values()];
    return this.plans
      .map(({ server, user }, i) => {
        const own = subs.filter(({ client }) => client === i);
        return `${i} (${user} at n${server + 1}): ${own.map((one) => lineOf(one).slice(4, -2)).join(', ')}`;
      })
      .join('\n');
  }

  async stop(): Promise<void> {
    for (const client of this.clients) client.end();
    await Promise.all(this.targets.map((target) => target.stop()));
  }
}

/** What came up to now. With much patience: several clusters may share a busy machine. */
async function readOn(client: LineClient): Promise<string> {
  if (client.closed) return '';
  client.send('PING\r\n');
  return (await client.until(/PONG\r\n/, 60_000)).slice(0, -'PONG\r\n'.length);
}

const lineOf = ({ subject, queue, sid }: Interest): string => `SUB ${subject} ${queue} ${sid}\r\n`;

function linesOf({ client, subject, asks, header }: Publication, n: number): string {
  const payload = `t${n}`;
  const reply = asks ? ` inbox.${client}.${n}` : '';
  if (header === '') return `PUB ${subject}${reply} ${payload.length}\r\n${payload}\r\n`;
  const block = `NATS/1.0\r\n${header}\r\n`;
  const sizes = `${block.length} ${block.length + payload.length}`;
  return `HPUB ${subject}${reply} ${sizes}\r\n${block}${payload}\r\n`;
}

const note = (seen: Seen, what: string): void => void seen.set(what, (seen.get(what) ?? 0) + 1);

/** Answers may be refused, and who is chosen to answer is chance. */
const errorOf = (i: number, line: string): string =>
  `${line.includes('to "inbox.') || line.includes('to "_R_.') ? '~ ' : ''}${i} ${mask(line)}`;
