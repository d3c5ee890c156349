/**
 * Plays a scenario on a server of its own and gives what came of each step as one masked text.
 *
 * When it is recorded, a step that gathers waits until it is quiet. When it is replayed, the recorded
 * outcome says how many messages are due, so that no time is lost; a little later nothing more may have come.
 * A server that leaves many requests unanswered is waited for less and less.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { foldStore } from '../../stores/fold.ts';
import { startTarget, type Target, type TargetKind } from '../target.ts';
import { maskCluster } from './cluster/masks.ts';
import { startCluster, untilDirectGetsEnd } from './cluster/servers.ts';
import { JetStreamClient } from './jetstream-client.ts';
import { maskText } from './masks.ts';
import type { Message, Scenario, Step } from './step.ts';

const answerMs = 5_000;
/** When replaying: more than a busy machine takes, since only what does not come is waited for so long. */
const dueMs = 10_000;
/** After this many unanswered requests, in all, each further one is given little time. */
const unansweredMax = 2;
/** After this many in a row no further one is made. */
const givenUpAfter = 30;
const impatientMs = 500;
/** How long nothing must come where no answer is due. */
const silenceMs = 120;
const recordQuietMs = 80;
const replayQuietMs = 12;
/** When another run plays the same: how long nothing may come before only what came there is waited for. */
const besidesMs = 250;
const pollMs = 25;
const pollTriesMax = 200;

export class NoJetStream extends Error {}

type Outcome = string | undefined;
type Do<K extends Step['do']> = Extract<Step, { do: K }>;

function between(message: Message, full: boolean): string {
  const head = full ? `${message.subject} ${message.reply}` : '';
  if (!full && message.header === '') return message.payload;
  return `${head}|${message.header}|${message.payload}`;
}

/** In a cluster: time for what the last step did to reach all servers, more before a look at it. */
function spreadMs(step: Step): number {
  return step.do !== 'ask' || /\.(INFO|GET|LIST)\b/.test(step.to) ? 30 : 3;
}

export const messageSeparator = '\n---\n';

function countOf(outcome: Outcome): number {
  if (outcome === undefined || outcome === '') return 0;
  return outcome.split(messageSeparator).length;
}

/** A server on which nothing has been asked answers about its account. */
export async function isJetStreamActive(kind: TargetKind): Promise<boolean> {
  const steps: Step[] = [{ do: 'ask', to: '$JS.API.INFO' }];
  const config = 'server_name: S1\njetstream { store_dir: "@STORE@" }\n';
  try {
    const scenario: Scenario = { name: 'probe', config, steps };
    const [answer] = await new ScenarioRun(kind, scenario, ['']).play();
    return answer?.includes('account_info_response') === true;
  } catch (error) {
    if (error instanceof NoJetStream) return false;
    throw error;
  }
}

export class ScenarioRun {
  private kind: TargetKind;
  /** Takes the store over at the next restart, and so on in turns. */
  other: TargetKind | undefined;
  private readonly scenario: Scenario;
  /** The outcomes that are due, when replaying. */
  private readonly due: Outcome[] | undefined;
  private readonly store = mkdtempSync(join(tmpdir(), 'tnatsd-jetstream-'));
  private readonly clients = new Map<string, JetStreamClient>();
  private readonly heard = new Map<string, { sid: string; messages: Message[] }>();
  private readonly saved = new Map<string, string>();
  private readonly targets: Target[] = [];
  /** Plays the same steps at the same time: what has come there is waited for here. */
  peer: ScenarioRun | undefined;
  /** How many messages have come in this step. */
  private came = 0;
  /** Sees every payload that came as an answer or to a gathering, unmasked. */
  onPayload: (text: string) => void = () => {};
  private last: Message[] = [];
  private unanswered = 0;
  private unansweredInAll = 0;
  /** Of the step that is played. */
  number = 0;

  constructor(kind: TargetKind, scenario: Scenario, due?: Outcome[]) {
    this.kind = kind;
    this.scenario = scenario;
    this.due = due;
  }

  /** Rejects with NoJetStream when the server has none. Steps after `deadlineMs` are not played. */
  async play(deadlineMs = 120_000): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    const end = Date.now() + deadlineMs;
    try {
      await this.start();
      for (const step of this.scenario.steps) {
        if (Date.now() > end) outcomes.push('not played: too late');
        else if (this.due && this.unanswered > givenUpAfter)
          outcomes.push('not played: this server does not answer');
        else outcomes.push(await this.playStep(step));
      }
    } finally {
      await this.stop();
    }
    return outcomes;
  }

  async stop(): Promise<void> {
    for (const client of this.clients.values()) void client.end();
    await this.end('SIGKILL');
    rmSync(this.store, { recursive: true, force: true });
  }

  private get config(): string {
    return this.scenario.config.replaceAll('@STORE@', this.store);
  }

  async start(): Promise<void> {
    const { kind, scenario, store, targets } = this;
    if (scenario.isClustered) await startCluster(kind, scenario.config, store, targets);
    else targets.push(await startTarget(kind, { text: this.config }));
    const main = await this.open('main', {});
    if (!main.hasJetStream) throw new NoJetStream('the server does not have JetStream');
  }

  private async open(name: string, options: object): Promise<JetStreamClient> {
    const client = new JetStreamClient(this.targets[0]?.clientPort ?? 0);
    this.clients.set(name, client);
    await client.connect(options);
    return client;
  }

  async playStep(step: Step): Promise<Outcome> {
    let raw: Outcome;
    this.came = 0;
    if (this.scenario.isClustered) await this.untilSpread(step);
    try {
      raw = await this.take(step);
    } catch (error) {
      raw = `failed: ${(error as Error).message}`;
    }
    for (const [name, pattern] of Object.entries(step.save ?? {}))
      this.saved.set(name, new RegExp(pattern).exec(raw ?? '')?.[1] ?? '');
    this.number += 1;
    return step.silent || raw === undefined ? undefined : this.mask(raw);
  }

  private async untilSpread(step: Step): Promise<void> {
    const last = this.scenario.steps[this.number - 1];
    const isGet = step.do === 'gather' && step.to.includes('.DIRECT.GET.');
    const isUpdate = last?.do === 'ask' && last.to.includes('.STREAM.UPDATE.');
    if (isGet && isUpdate && !last.body?.includes('allow_direct'))
      await untilDirectGetsEnd(this.targets);
    await sleep(spreadMs(step));
  }

  private mask(raw: string): string {
    const masked = maskText(raw, [...this.saved, ['STORE', this.store]]);
    return this.scenario.isClustered ? maskCluster(masked) : masked;
  }

  private async take(step: Step): Promise<Outcome> {
    if (step.do === 'connect') {
      const opened = await this.open(step.as, step.options);
      return opened.lines.find((line) => line.startsWith('-ERR')) ?? 'connected';
    }
    const client = this.clients.get(step.by ?? 'main');
    if (client === undefined) throw new Error(`no connection ${step.by}`);
    switch (step.do) {
      case 'ask':
        return this.ask(client, step);
      case 'gather':
        return this.gather(client, step);
      case 'fill':
        return this.fill(client, step);
      case 'publish':
        return this.publish(client, step);
      case 'subscribe':
        return this.subscribe(client, step);
      case 'unsubscribe':
        client.unsubscribe(this.heard.get(step.as)?.sid ?? '');
        await client.flush();
        return undefined;
      case 'take':
        return this.takeHeard(step);
      case 'ack':
        return this.ack(client, step);
      case 'close':
        await this.clients.get(step.as)?.end();
        return undefined;
      case 'wait':
        await sleep(step.ms);
        return undefined;
      case 'get':
        return this.get(step.path);
      case 'restart':
        return this.restart(step.killed === true);
    }
  }

  private expand(text = '', i = 0): string {
    if (!text.includes('@')) return text;
    return text
      .replace(/@i@/g, String(i))
      .replace(/@(.)\*(\d+)@/g, (_, one: string, n: string) => one.repeat(Number(n)))
      .replace(/@(\w+)@/g, (whole, name: string) => this.saved.get(name) ?? whole);
  }

  /** How long an answer may take; less when this server does not answer anyway. */
  private get patience(): number {
    if (this.peer !== undefined) return besidesMs;
    if (this.due?.[this.number] === 'no answer') return silenceMs;
    // A cluster has pending steps with fewer messages, and is too slow for little time.
    const unanswered = this.scenario.isClustered ? this.unanswered : this.unansweredInAll;
    if (unanswered > unansweredMax) return impatientMs;
    return this.due ? dueMs : answerMs;
  }

  /** More has come to the other run, and may still come here. */
  private isBehind(begin: number): boolean {
    return this.came < (this.peer?.came ?? 0) && Date.now() - begin < answerMs;
  }

  private countAnswer(came: boolean): void {
    if (this.due?.[this.number] === 'no answer') return;
    this.unanswered = came ? 0 : this.unanswered + 1;
    if (!came) this.unansweredInAll += 1;
  }

  private request(
    client: JetStreamClient,
    step: Pick<Do<'ask'>, 'to' | 'body' | 'header'>,
    i = 0,
  ): Promise<Message | undefined> {
    const inbox = `_INBOX.s${this.number}.${i}`;
    return new Promise((resolve) => {
      let sid = '';
      const begin = Date.now();
      const done = (message?: Message): void => {
        clearTimeout(timer);
        if (message !== undefined) this.came++;
        else if (this.isBehind(begin)) {
          timer = setTimeout(done, pollMs);
          return;
        }
        client.unsubscribe(sid);
        this.countAnswer(message !== undefined);
        this.onPayload(message?.payload ?? '');
        resolve(message);
      };
      let timer = setTimeout(done, this.patience);
      sid = client.subscribe(inbox, done);
      const [to, body, header] = [step.to, step.body, step.header].map((t) => this.expand(t, i));
      client.publish(to ?? '', body ?? '', inbox, header);
    });
  }

  private async ask(client: JetStreamClient, step: Do<'ask'>): Promise<string> {
    for (let tries = 0; ; tries++) {
      const answer = await this.request(client, step);
      const text = answer === undefined ? 'no answer' : between(answer, false);
      if (text.includes('_leader_stepdown_response","success"')) await this.untilLed(client, step);
      const enough = step.until === undefined || new RegExp(step.until).test(text);
      if (enough || tries > (this.unanswered > 0 ? 1 : pollTriesMax)) return text;
      await sleep(pollMs);
    }
  }

  /** No server responds to a request that arrives during the election after a step-down, so the next step waits for the leader. */
  private async untilLed(client: JetStreamClient, { to }: Do<'ask'>): Promise<void> {
    if (!this.scenario.isClustered || to.includes('.META.')) return;
    const inbox = `_INBOX.led${this.number}`;
    let isLed = false;
    const sid = client.subscribe(inbox, ({ payload }) => {
      isLed ||= payload.includes('"leader":');
    });
    for (let tries = 0; tries < pollTriesMax; tries++) {
      client.publish(this.expand(to).replace('LEADER.STEPDOWN', 'INFO'), '', inbox, '');
      await sleep(pollMs);
      if (isLed) break;
    }
    client.unsubscribe(sid);
  }

  private async gather(client: JetStreamClient, step: Do<'gather'>): Promise<string> {
    const messages: Message[] = [];
    const sid = client.subscribe(`_INBOX.s${this.number}`, (message) => messages.push(message));
    const header = this.expand(step.header);
    client.publish(this.expand(step.to), this.expand(step.body), `_INBOX.s${this.number}`, header);
    await this.settle(messages, step.ms ?? 0);
    client.unsubscribe(sid);
    return this.show(messages);
  }

  private show(messages: Message[]): string {
    for (const { payload } of messages) this.onPayload(payload);
    if (messages.length > 0) this.last = messages;
    return messages.map((message) => between(message, true)).join(messageSeparator);
  }

  /** Until all that is due has come and it is quiet. */
  private async settle(messages: Message[], leastMs: number): Promise<void> {
    const begin = Date.now();
    const known = this.due?.[this.number];
    // What nobody counted may come late.
    const aloneMs = known === undefined ? recordQuietMs : replayQuietMs;
    // A cluster is replayed at the pace of its recording, which is slow enough to matter for what expires.
    const { isClustered = false } = this.scenario;
    const quietMs = isClustered ? 2 * recordQuietMs : aloneMs;
    const due = countOf(known);
    const least = this.due && due > 0 && !isClustered ? 0 : leastMs;
    const latest = this.due ? leastMs + this.patience : answerMs + leastMs;
    let [count, since] = [messages.length, begin];
    for (;;) {
      const now = Date.now();
      if (messages.length !== count) [count, since] = [messages.length, now];
      this.came = count;
      if (now - begin > latest) break;
      const isQuiet = now - since >= quietMs && now - begin >= least;
      if (count >= due && isQuiet && !this.isBehind(begin)) break;
      await sleep(count >= due ? 5 : 2);
    }
    this.countAnswer(messages.length >= due);
  }

  private async fill(client: JetStreamClient, step: Do<'fill'>): Promise<string> {
    const answers = await Promise.all(
      Array.from({ length: step.count }, (_, i) => this.request(client, step, i + 1)),
    );
    const last = answers[answers.length - 1];
    return last === undefined ? 'no answer' : between(last, false);
  }

  private async publish(client: JetStreamClient, step: Do<'publish'>): Promise<undefined> {
    const [to, body, reply, header] = [step.to, step.body, step.reply, step.header].map((t) =>
      this.expand(t),
    );
    client.publish(to ?? '', body ?? '', reply, header);
    await client.flush();
  }

  private async subscribe(client: JetStreamClient, step: Do<'subscribe'>): Promise<undefined> {
    const messages: Message[] = [];
    const sid = client.subscribe(
      this.expand(step.to),
      (message) => messages.push(message),
      step.queue,
    );
    this.heard.set(step.as, { sid, messages });
    await client.flush();
  }

  private async takeHeard(step: Do<'take'>): Promise<string> {
    const heard = this.heard.get(step.as);
    if (heard === undefined) throw new Error(`no subscription ${step.as}`);
    await this.settle(heard.messages, step.ms ?? 0);
    const shown = this.show(heard.messages.splice(0));
    return step.sorted
      ? this.mask(shown).split(messageSeparator).sort().join(messageSeparator)
      : shown;
  }

  private async ack(client: JetStreamClient, step: Do<'ack'>): Promise<Outcome> {
    const to = this.last.at(step.at)?.reply ?? '';
    if (to === '') return 'no message to acknowledge';
    const body = this.expand(step.body);
    if (step.ask) {
      const answer = await this.request(client, { to, body });
      return answer === undefined ? 'no answer' : between(answer, false);
    }
    client.publish(to, body);
    await client.flush();
    return undefined;
  }

  private async get(path: string): Promise<string> {
    const response = await fetch(`${this.targets[0]?.ports.monitoring?.[0]}${path}`);
    return `${response.status} ${await response.text()}`;
  }

  private async end(signal: NodeJS.Signals): Promise<void> {
    const targets = this.targets.splice(0);
    for (const target of targets) target.signal(signal);
    await Promise.all(targets.map((target) => target.exited.then(() => target.stop())));
  }

  private async restart(killed: boolean): Promise<undefined> {
    await this.end(killed ? 'SIGKILL' : 'SIGTERM');
    // What tnatsd left in its journal nats-server does not read.
    if (killed && this.kind === 'tnatsd' && this.other !== undefined) {
      foldStore(this.store, this.config);
    }
    for (const client of this.clients.values()) void client.end();
    this.clients.clear();
    if (this.other !== undefined) [this.kind, this.other] = [this.other, this.kind];
    await this.start();
  }
}
