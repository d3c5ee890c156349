/**
 * What large streams cost: `npm run soak -- 10 scale`. Ten million messages of 128 B in one stream, a million subjects in another; memory
 * 60 s after the load and after a restart, how long stopping and starting take, and the delay of the event loop under full load with all
 * that stored, beside an idle loop in the same minutes. Ends with 1 when a promise of the README is not kept.
 *
 * Options: --minutes and --seed are taken and not needed; --server PATH, --node PATH, --messages N, --subjects N, --load N (published when
 * all is stored), --settle SECONDS,
 * --store DIRECTORY (used as it is and kept; what it has already is not published again).
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { JetStreamClient } from '../conformance/jetstream/jetstream-client.ts';
import { flood } from '../stores/flood.ts';
import { LoopProbe } from '../stores/loop-probe.ts';
import { StoreServer } from '../stores/store-server.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seed: { type: 'string' },
    server: { type: 'string', default: join(builtRoot, 'bin/nats-server.cjs') },
    node: { type: 'string', default: process.execPath },
    messages: { type: 'string', default: '10000000' },
    subjects: { type: 'string', default: '1000000' },
    load: { type: 'string', default: '1000000' },
    settle: { type: 'string', default: '60' },
    store: { type: 'string' },
    jetstream: { type: 'string', default: '' },
  },
});
const settleMs = Number(values.settle) * 1000;
const problems: string[] = [];

/** Says a number, and remembers it when it is above its limit. */
function tell(what: string, value: number, unit: string, max = Number.POSITIVE_INFINITY): void {
  const bad = value >= max;
  const limit = max === Number.POSITIVE_INFINITY ? '' : ` (below ${max})`;
  const text = `${what}: ${value.toFixed(1)} ${unit}${limit}`;
  console.log(`scale: ${text}${bad ? ' TOO MUCH' : ''}`);
  if (bad) problems.push(text);
}

interface Kind {
  readonly stream: string;
  readonly config: object;
  readonly count: number;
  readonly memoryMax: number;
  subject(number: number): string;
}

const kinds: Kind[] = [
  {
    stream: 'LOG',
    config: { subjects: ['log.*'] },
    count: Number(values.messages),
    memoryMax: 150,
    subject: (number) => `log.${number % 100}`,
  },
  {
    stream: 'KV_KEYS',
    config: {
      subjects: ['$KV.KEYS.>'],
      max_msgs_per_subject: 1,
      discard: 'new',
      allow_rollup_hdrs: true,
      deny_delete: true,
      allow_direct: true,
    },
    count: Number(values.subjects),
    memoryMax: 400,
    subject: (number) => `$KV.KEYS.user.${number}.name`,
  },
];

const warmUpMessages = 200_000;

class ScaleRun {
  private readonly probe: LoopProbe;
  private readonly idleProbe: LoopProbe;
  private readonly idle: ChildProcess;
  private readonly kind: Kind;
  private readonly store: string;
  private server: StoreServer | undefined;

  constructor(directory: string, kind: Kind) {
    this.kind = kind;
    this.store = join(values.store ?? directory, kind.stream);
    mkdirSync(this.store, { recursive: true });
    this.probe = new LoopProbe(directory, 'server');
    this.idleProbe = new LoopProbe(directory, 'idle');
    const args = ['-r', this.idleProbe.file, '-e', 'setInterval(() => {}, 1e6)'];
    this.idle = spawn(values.node, args, { stdio: 'inherit' });
  }

  private async start(): Promise<StoreServer> {
    const isScript = /\.[cm]?js$/.test(values.server);
    const command = isScript
      ? [values.node, '-r', this.probe.file, values.server]
      : [values.server];
    this.server = await StoreServer.start({
      command,
      store: this.store,
      jetstream: values.jetstream,
      startMsMax: 600_000,
    });
    return this.server;
  }

  /** What the stream has; it is made when there is none. */
  private async messages({ port }: StoreServer): Promise<number> {
    const { stream, config } = this.kind;
    const client = new JetStreamClient(port);
    await client.connect({});
    const ask = (subject: string, body: string): Promise<string> =>
      new Promise((resolve) => {
        const sid = client.subscribe(`_INBOX.${subject}`, ({ payload }) => {
          client.unsubscribe(sid);
          resolve(payload);
        });
        client.publish(`$JS.API.${subject}`, body, `_INBOX.${subject}`);
      });
    await ask(`STREAM.CREATE.${stream}`, JSON.stringify({ name: stream, ...config }));
    const info = await ask(`STREAM.INFO.${stream}`, '');
    await client.end();
    const { state } = JSON.parse(info) as { state?: { messages: number } };
    if (state === undefined) throw new Error(info);
    return state.messages;
  }

  private async publish({ port }: StoreServer, from: number, to: number): Promise<void> {
    const { kind } = this;
    const begin = performance.now();
    const payload = 'x'.repeat(128);
    const subject = (number: number) => kind.subject(number % kind.count);
    await flood({ port, publishers: 4, underWay: 500, payload, subject }, from, to);
    tell('published', ((to - from) / (performance.now() - begin)) * 1000, 'messages/s');
  }

  private async loopDelay(work: () => Promise<void>): Promise<void> {
    await Promise.all([this.probe.ask(), this.idleProbe.ask()]);
    await work();
    const [busy, idle] = await Promise.all([this.probe.ask(), this.idleProbe.ask()]);
    tell('loop delay, 99.9 %', busy.p999, 'ms', 50);
    tell('loop delay, idle loop, 99.9 %', idle.p999, 'ms');
    tell('loop delay, idle loop, maximum', idle.max, 'ms');
    tell('loop delay, maximum', busy.max, 'ms', idle.max + 30);
  }

  async run(): Promise<void> {
    const { kind } = this;
    console.log(`scale: ${kind.stream}: ${kind.count} messages of 128 B`);
    let server = await this.start();
    tell('start', server.startMs, 'ms');
    const known = await this.messages(server);
    // The program writes its code cache a moment after the start.
    await sleep(1000);
    if (known < kind.count) {
      console.log('scale: filling');
      // The first messages of a process run through code that is not compiled yet.
      const warm = Math.min(known + warmUpMessages, kind.count);
      await this.publish(server, known, warm);
      await this.loopDelay(() => this.publish(server, warm, kind.count));
    }
    console.log('scale: full load, everything stored');
    await this.loopDelay(() => this.publish(server, 0, Number(values.load)));
    const stored = await this.messages(server);
    if (stored < kind.count) problems.push(`${stored} messages are there`);
    await sleep(settleMs);
    tell('memory after the load', server.residentMib(), 'MiB', kind.memoryMax);
    console.log(`scale: ${JSON.stringify((await this.probe.ask()).memory)}`);
    tell('stop', await server.stop(), 'ms');
    server = await this.start();
    tell('start after a clean stop', server.startMs, 'ms');
    if ((await this.messages(server)) !== stored) problems.push('a restart lost messages');
    await sleep(settleMs);
    tell('memory after a restart', server.residentMib(), 'MiB', kind.memoryMax);
    await server.stop('SIGKILL');
    server = await this.start();
    tell('start after a kill', server.startMs, 'ms');
    if ((await this.messages(server)) !== stored) problems.push('a kill lost messages');
  }

  async end(): Promise<void> {
    await this.server?.stop('SIGKILL');
    this.idle.kill('SIGKILL');
    if (values.store === undefined) rmSync(this.store, { recursive: true, force: true });
  }
}

const directory = mkdtempSync(join(builtRoot, 'build', 'scale-'));
try {
  for (const kind of kinds) {
    if (kind.count === 0) continue;
    const run = new ScaleRun(directory, kind);
    try {
      await run.run();
    } finally {
      await run.end();
    }
  }
} catch (error) {
  problems.push(String(error));
} finally {
  rmSync(directory, { recursive: true, force: true });
}
for (const problem of problems) console.log(`scale: not kept: ${problem}`);
process.exitCode = problems.length === 0 ? 0 : 1;
