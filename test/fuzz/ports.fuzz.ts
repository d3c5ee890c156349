/**
 * Mutation fuzz on every listener of a running server: the client port (in the clear, behind a PROXY
 * header, over TLS that comes behind INFO or first), monitoring over HTTP and HTTPS with the
 * dashboard's login, WebSocket with and without TLS, MQTT, the HTTP API, and the ports for other servers.
 *
 * Every iteration has its own seed (seed + iteration), opens a connection, sends a mutated stream in
 * random pieces, reads what comes and closes. All the while a healthy publisher and subscriber must
 * see each other's messages in time, /varz must answer, the process must live and stay within its
 * memory. Prints TAP-like counts (`# pass`, `# fail`) at the end.
 *
 * Options: --seconds N or --minutes N, --seed N, --target tnatsd|nats-server, --server PATH and
 * --node PATH (another build of tnatsd, another Node), --rss-mb N, --latency-ms N, --from N --count N
 * --ground open|restricted|secured|mixed|first|links|jetstream|mqtt|dashboard|secured-dashboard|http-api|secured-http-api (repeats iterations of a seed).
 */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { get as getSecured } from 'node:https';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { type Below, randomCut, seededBelow } from '../conformance/chunking.ts';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { clientCorpus, httpCorpus, jetStreamCorpus } from './corpus.ts';
import { HealthyPair } from './healthy-pair.ts';
import { httpApiCorpus, illegalApiResponse } from './http-api.ts';
import {
  helloCorpus,
  illegalHandshake,
  isAlert,
  type Lane,
  type Opened,
  openLane,
  proxyHeaders,
} from './lanes.ts';
import { illegalHttp, illegalOutput } from './legality.ts';
import { illegalLink, linkKinds, linkPorts, linkStream, linksConfig } from './links.ts';
import { illegalMqtt, mqttStream } from './mqtt.ts';
import { mutate, mutateBodies } from './mutate.ts';
import { dashboardUpgrade, oddRequests } from './odd-http.ts';
import { illegalWebSocket, upgradeRequest, webSocketStream } from './websocket.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    minutes: { type: 'string' },
    server: { type: 'string' },
    node: { type: 'string' },
    ground: { type: 'string' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_007) },
    target: { type: 'string', default: 'tnatsd' },
    'rss-mb': { type: 'string', default: '512' },
    'latency-ms': { type: 'string', default: '5000' },
    from: { type: 'string', default: '0' },
    count: { type: 'string', default: '1000000000' },
  },
});

const seed = Number(values.seed);
const seconds = values.minutes ? Number(values.minutes) * 60 : Number(values.seconds);
const connectionsAtOnce = 8;
/** So long without an answer, and a stream is taken to be done with. */
const quietMs = 12;
const readLimit = 4_000_000;

interface Finding {
  oracle: string;
  iteration: number;
  what: string;
}

class Fuzzer {
  readonly findings: Finding[] = [];
  iteration: number;
  sent = 0;
  maxRssMb = 0;
  /** Streams that were answered, by lane: one that never is reaches nothing. */
  readonly answered = new Map<Lane, number>();
  private readonly target: Target;
  private readonly ground: Ground;
  private readonly corpora: { client: Buffer[]; http: Buffer[]; hello: Buffer[] };

  constructor(target: Target, ground: Ground, hello: Buffer[], first: number) {
    this.target = target;
    this.ground = ground;
    this.iteration = first;
    const odd = ground.dashboard ? oddRequests(this.monitoringPort(), this.scheme) : [];
    const http = [...httpCorpus(), ...odd.map((text) => Buffer.from(text, 'latin1'))];
    this.corpora = { client: clientCorpus(), http, hello };
  }

  report(oracle: string, iteration: number, what: string): void {
    this.findings.push({ oracle, iteration, what });
    console.log(`not ok - ${oracle}: seed ${seed} iteration ${iteration}: ${what}`);
  }

  private get scheme(): 'http' | 'https' {
    return this.ground.secured ? 'https' : 'http';
  }

  private monitoringPort(): number {
    return Number(new URL(this.target.ports.monitoring?.[0] ?? '').port);
  }

  /** One connection with one mutated stream. */
  private async iterate(iteration: number): Promise<void> {
    const below = seededBelow(seed + iteration);
    if (this.ground.links !== undefined) {
      await this.iterateLink(iteration, below);
      return;
    }
    if (this.ground.jetStream !== undefined) {
      await this.iterateJetStream(iteration, below, this.ground.jetStream);
      return;
    }
    if (this.ground.mqtt !== undefined) {
      await this.iterateMqtt(iteration, below, this.ground.mqtt);
      return;
    }
    if (this.ground.httpApi !== undefined) {
      await this.iterateHttpApi(iteration, below, this.ground.httpApi);
      return;
    }
    if (below(4) === 0) {
      await this.iterateWebSocket(iteration, below);
      return;
    }
    const isHttp = this.ground.dashboard === true || below(5) === 0;
    if (isHttp) await this.iterateHttp(iteration, below);
    else await this.iterateClient(iteration, below);
  }

  private async iterateLink(iteration: number, below: Below): Promise<void> {
    const kind = linkKinds[below(linkKinds.length)]!;
    const data = linkStream(kind, below);
    const received = await this.send('greeted', this.ground.links![kind], data, below);
    this.judge('answers to servers are legal', illegalLink(received), iteration, data);
  }

  /** Half of the streams are sound but for the bodies: JSON, acknowledgements, headers. */
  private async iterateJetStream(iteration: number, below: Below, corpus: Buffer[]): Promise<void> {
    const stream = below(2) === 0 ? mutate(corpus, below) : mutateBodies(corpus, below);
    const data = Buffer.concat([askingClient, stream]);
    const received = await this.send('clear', this.target.clientPort, data, below);
    this.judge('answers are legal protocol', illegalOutput(received), iteration, data);
  }

  private async iterateMqtt(iteration: number, below: Below, port: number): Promise<void> {
    const data = mqttStream(below);
    const received = await this.send('clear', port, data, below);
    this.judge('answers to devices are legal', illegalMqtt(received), iteration, data);
  }

  /** One stream in four is sound, so that the others find a bucket and a consumer. */
  private async iterateHttpApi(iteration: number, below: Below, port: number): Promise<void> {
    const corpus = httpApiCorpus();
    const data = below(4) === 0 ? corpus[below(corpus.length)]! : mutate(corpus, below);
    const received = await this.send(
      this.ground.secured ? 'handshake' : 'clear',
      port,
      data,
      below,
    );
    this.judge('http answers are legal', illegalApiResponse(received), iteration, data);
  }

  private async iterateHttp(iteration: number, below: Below): Promise<void> {
    const data = mutate(this.corpora.http, below);
    const lane = this.ground.secured ? 'handshake' : 'clear';
    const received = await this.send(lane, this.monitoringPort(), data, below);
    this.judge('http answers are legal', illegalHttp(received), iteration, data);
  }

  private async iterateClient(iteration: number, below: Below): Promise<void> {
    const { lanes } = this.ground;
    const lane = lanes[below(lanes.length)]!;
    const corpus = lane === 'hello' ? this.corpora.hello : this.corpora.client;
    const stream = mutate(corpus, below);
    const headed = lane === 'clear' && lanes.includes('proxy') && below(2) === 0;
    const data = headed ? Buffer.concat([mutate([...proxyHeaders], below), stream]) : stream;
    const received = await this.send(lane, this.target.clientPort, data, below);
    // Behind a header or a handshake that is broken anything but protocol may be an end.
    const wrong = lane === 'hello' ? illegalHandshake(received) : illegalOutput(received);
    // In the clear, too, a stream may begin like a handshake, where both are served.
    if (lanes.includes('hello') && isAlert(received)) return;
    this.judge('answers are legal protocol', wrong, iteration, data);
  }

  private async send(lane: Lane, port: number, data: Buffer, below: Below): Promise<string> {
    const pieces = below(2) === 0 ? [data] : randomCut(below)(data);
    const abrupt = below(4) === 0;
    this.sent += data.length;
    const received = await exchange(
      await openLane(lane, port, below),
      pieces,
      abrupt ? 1 : (this.ground.quietMs ?? quietMs),
    );
    if (received !== '') this.answered.set(lane, (this.answered.get(lane) ?? 0) + 1);
    return received;
  }

  private judge(oracle: string, wrong: string | undefined, iteration: number, data: Buffer): void {
    if (wrong === undefined) return;
    this.report(oracle, iteration, wrong);
    this.keep(iteration, data);
  }

  private async iterateWebSocket(iteration: number, below: Below): Promise<void> {
    const { upgrade, data } = webSocketStream(this.corpora.client, below);
    const pieces = below(2) === 0 ? [data] : randomCut(below)(data);
    const { dashboard } = this.ground;
    const port = dashboard
      ? this.monitoringPort()
      : Number(new URL(this.target.ports.websocket?.[0] ?? '').port);
    const request = dashboard ? dashboardUpgrade(port, this.scheme) : upgradeRequest;
    const lane = this.ground.secured ? 'handshake' : 'clear';
    const abrupt = below(4) === 0;
    const received = await exchange(
      await openLane(lane, port, below),
      pieces,
      abrupt ? 1 : quietMs,
      upgrade ? request : undefined,
    );
    this.sent += data.length;
    this.judge('answers over WebSocket are legal', illegalWebSocket(received), iteration, data);
  }

  private keep(iteration: number, data: Buffer): void {
    const dir = join(projectRoot, 'build/fuzz');
    mkdirSync(dir, { recursive: true });
    appendFileSync(join(dir, `${seed}-${iteration}.bin`), data);
  }

  async lane(until: number, last: number, over: () => boolean): Promise<void> {
    const more = () => this.iteration < last && this.findings.length < 20;
    while (Date.now() < until && more() && !over()) {
      const iteration = this.iteration;
      this.iteration += 1;
      await this.iterate(iteration);
    }
  }

  /** Memory of the process; only where /proc tells. */
  checkMemory(): void {
    let status = '';
    try {
      status = readFileSync(`/proc/${this.target.pid}/status`, 'utf8');
    } catch {
      return;
    }
    const rssMb = Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024;
    this.maxRssMb = Math.max(this.maxRssMb, rssMb);
    if (rssMb > Number(values['rss-mb']))
      this.report('memory is bounded', this.iteration, `RSS ${Math.round(rssMb)} MiB`);
  }

  /** A sound request to /varz must be answered. */
  checkVarz(): Promise<void> {
    return new Promise((resolve) => {
      const fail = (what: string) => {
        this.report('monitoring answers', this.iteration, what);
        resolve();
      };
      const ask = this.ground.secured ? getSecured : get;
      const place = { port: this.monitoringPort(), rejectUnauthorized: false };
      const request = ask(
        { ...place, path: '/varz', agent: false, timeout: 10_000 },
        (response) => {
          response.resume();
          response.on('end', () =>
            response.statusCode === 200 ? resolve() : fail(`status ${response.statusCode}`),
          );
        },
      );
      request.on('timeout', () => request.destroy(new Error('timeout')));
      request.on('error', (error) => fail(error.message));
    });
  }
}

/** Sends the pieces, waits a moment for answers, closes; returns what came. */
async function exchange(
  { socket, greeting, closed }: Opened,
  pieces: Buffer[],
  silenceMs: number,
  upgrade?: Buffer | string,
): Promise<string> {
  let received = greeting;
  socket.on('data', (chunk: Buffer) => {
    if (received.length < readLimit) received += chunk.toString('latin1');
  });
  if (upgrade !== undefined && !closed()) {
    socket.write(upgrade);
    await new Promise<void>((resolve) =>
      socket.once('data', () => resolve()).once('close', resolve),
    );
  }
  for (const [i, piece] of pieces.entries()) {
    if (closed()) break;
    socket.write(piece);
    if (i % 16 === 0) await new Promise<void>((resolve) => setImmediate(resolve));
  }
  await quiet(socket, () => received.length, closed, silenceMs);
  socket.destroy();
  return received;
}

/** On a busy machine the first answer takes its time; a stream that is left before reaches nothing. */
const firstAnswerMs = 300;

/** Until nothing came for `ms`, or the connection closed; at most a second. */
async function quiet(
  socket: Socket,
  length: () => number,
  closed: () => boolean,
  ms: number,
): Promise<void> {
  const began = Date.now();
  let before = -1;
  const isWaiting = (): boolean =>
    length() !== before || (length() === 0 && ms > 1 && Date.now() < began + firstAnswerMs);
  while (!closed() && !socket.destroyed && isWaiting() && Date.now() < began + 1_000) {
    before = length();
    await sleep(ms);
  }
}

const oracles = [
  'the process lives',
  'answers are legal protocol',
  'http answers are legal',
  'answers over WebSocket are legal',
  'answers to servers are legal',
  'answers to devices are legal',
  'memory is bounded',
  'monitoring answers',
  'other clients are unaffected',
  'the server still stops cleanly',
];

async function watch(fuzzer: Fuzzer, pair: HealthyPair, until: () => boolean): Promise<void> {
  while (!until()) {
    await sleep(500);
    fuzzer.checkMemory();
    await fuzzer.checkVarz();
    for (const what of pair.takeProblems())
      fuzzer.report('other clients are unaffected', fuzzer.iteration, what);
  }
}

const askingClient = Buffer.from(
  'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB _INBOX.> 1\r\n',
);

interface Ground {
  name: string;
  text: string;
  login: Record<string, string>;
  /** Monitoring and WebSocket speak TLS. */
  secured: boolean;
  /** Only these are fuzzed. */
  links?: Awaited<ReturnType<typeof linkPorts>>;
  /** Only these requests are made. */
  jetStream?: Buffer[];
  /** Only this port is fuzzed. */
  mqtt?: number;
  /** Only this port is fuzzed. */
  httpApi?: number;
  /** Only the monitoring port is fuzzed: its pages, and the socket of the dashboard. */
  dashboard?: true;
  /** Where answers wait for the disk. */
  quietMs?: number;
  /** How the client port is reached; the healthy pair uses the first. */
  lanes: readonly Lane[];
}

const tls = (more = '') =>
  `tls { cert_file: "@CERTS@/server.pem", key_file: "@CERTS@/server-key.pem", timeout: 5${more} }\n`;
const http = `http: "127.0.0.1:-1"
  websocket { listen: "127.0.0.1:-1", no_tls: true, compression: true }\n`;
/** The time is shared out among these configurations. */
const grounds: Ground[] = [
  { name: 'open', text: http, login: {}, secured: false, lanes: ['clear'] },
  {
    name: 'restricted',
    text: `${http}max_payload: 4k, max_control_line: 1k, max_pending: 1MB, max_subscriptions: 50, max_connections: 200
      ping_interval: "300ms", ping_max: 20, write_deadline: "5s"
      mappings { foo: bar, "a.*": "b.{{partition(3,1)}}.$1", m: [ {destination: n, weight: 50%} ] }
      authorization { timeout: 5, users: [
        {user: healthy, password: h}
        {user: u, password: p, permissions: {publish: {deny: "p.no.>"}, subscribe: {deny: "s.no.*"}, allow_responses: true}}
        {user: guest, password: g, permissions: {publish: ["a", "foo", "m", "_INBOX.>"], subscribe: [">", "a q"]}} ] }
      no_auth_user: guest\n`,
    login: { user: 'healthy', pass: 'h' },
    secured: false,
    lanes: ['clear'],
  },
  {
    name: 'secured',
    text: `proxy_protocol: true\n${tls()}https: "127.0.0.1:-1"
      websocket { listen: "127.0.0.1:-1", compression: true\n${tls()} }
      authorization { timeout: 5, users: [ {user: healthy, password: h}, {user: guest, password: g} ] }
      no_auth_user: guest\n`,
    login: { user: 'healthy', pass: 'h' },
    secured: true,
    lanes: ['upgrade', 'proxy and upgrade', 'hello'],
  },
  {
    name: 'mixed',
    text: `proxy_protocol: true, allow_non_tls: true\n${tls()}${http}
      authorization { timeout: 5, users: [ {user: healthy, password: h} ] }\n`,
    login: { user: 'healthy', pass: 'h' },
    secured: false,
    lanes: ['upgrade', 'proxy and upgrade', 'clear', 'proxy', 'hello'],
  },
  {
    name: 'first',
    text: `proxy_protocol: true\n${tls(', handshake_first: "50ms"')}${http}`,
    login: {},
    secured: false,
    // The healthy pair waits for INFO: on a busy machine its handshake could come too late.
    lanes: ['upgrade', 'handshake', 'hello', 'clear'],
  },
];

const dashboardLogin = `dashboard_login: true, no_auth_user: guest
  authorization { timeout: 5, users: [ {user: healthy, password: h}, {user: guest, password: g} ] }\n`;
/** nats-server has no dashboard. */
const dashboardGrounds = [false, true].map(
  (secured): Ground => ({
    name: secured ? 'secured-dashboard' : 'dashboard',
    text: `${dashboardLogin}${secured ? `${tls()}https` : 'http'}: "127.0.0.1:-1"\n`,
    dashboard: true,
    login: { user: 'healthy', pass: 'h' },
    secured,
    lanes: [secured ? 'upgrade' : 'clear'],
  }),
);

const jetStreamConfig = `jetstream { store_dir: "@DIR@/store", max_mem: 32MB, max_file: 64MB }
  accounts { J { jetstream: enabled, users: [{user: guest, password: g}] }, H { users: [{user: healthy, password: h}] } }
  no_auth_user: guest\n`;

async function httpApiGround(secured: boolean): Promise<Ground> {
  const httpApi = await freePort();
  const monitoring = `${secured ? `${tls()}https` : 'http'}: "127.0.0.1:-1"\n`;
  const security = secured ? tls() : 'no_tls: true';
  return {
    name: secured ? 'secured-http-api' : 'http-api',
    text: `${monitoring}${jetStreamConfig}http_api { listen: "127.0.0.1:${httpApi}", allowed_origins: "http://a", ${security} }`,
    httpApi,
    quietMs: 30,
    login: { user: 'healthy', pass: 'h' },
    secured,
    lanes: [secured ? 'upgrade' : 'clear'],
  };
}

/** Fuzzes one server, from its start to its end. */
async function fuzzOn(ground: Ground, kind: TargetKind, first: number): Promise<Fuzzer> {
  const target = await startTarget(kind, { text: ground.text });
  const fuzzer = new Fuzzer(target, ground, await helloCorpus(), first);
  const dial = () => openLane(ground.lanes[0]!, target.clientPort, () => 0);
  const pair = new HealthyPair(dial, Number(values['latency-ms']), ground.login);
  let over = false;
  void target.exited.then((how) => {
    const what = `exited with ${how}\n${target.log().slice(-4_000)}`;
    if (!over) fuzzer.report('the process lives', fuzzer.iteration, what);
    over = true;
  });
  const until = Date.now() + (seconds * 1_000) / grounds.length;
  await pair.start();
  const watching = watch(fuzzer, pair, () => over);
  const last = first + Number(values.count);
  await Promise.all(
    Array.from({ length: connectionsAtOnce }, () => fuzzer.lane(until, last, () => over)),
  );
  const lived = !over;
  over = true;
  await watching;
  pair.stop();
  if (lived) await stopCleanly(target, fuzzer);
  await target.stop();
  const slowest = `slowest of ${pair.seen} healthy messages ${Math.round(pair.slowestMs)} ms`;
  const rss = `RSS at most ${Math.round(fuzzer.maxRssMb)} MiB`;
  const streams = `iterations ${first} to ${fuzzer.iteration}, ${fuzzer.sent} bytes`;
  const lanes = [...fuzzer.answered].map(([lane, count]) => `${lane} ${count}`).join(', ');
  console.log(`fuzz ${ground.name}: ${streams}, ${rss}, ${slowest}, answered: ${lanes}`);
  return fuzzer;
}

async function stopCleanly(target: Target, fuzzer: Fuzzer): Promise<void> {
  target.signal('SIGTERM');
  const how = await Promise.race([target.exited, sleep(10_000, 'timeout')]);
  const isClean = how === 0 || (target.kind === 'nats-server' && how === 1);
  if (!isClean) fuzzer.report('the server still stops cleanly', fuzzer.iteration, String(how));
}

async function main(): Promise<void> {
  if (values.server) process.env.TNATSD_PROGRAM = values.server;
  if (values.node) process.env.TNATSD_NODE = values.node;
  const kind: TargetKind = values.target === 'nats-server' ? 'nats-server' : 'tnatsd';
  console.log(`fuzz: ${kind}, seed ${seed}, ${seconds} s`);
  const links = await linkPorts();
  grounds.push({
    name: 'links',
    text: `${http}${linksConfig(links)}`,
    links,
    login: { user: 'healthy', pass: 'h' },
    secured: false,
    lanes: ['clear'],
  });
  grounds.push({
    name: 'jetstream',
    text: `${http}${jetStreamConfig}`,
    jetStream: jetStreamCorpus(),
    login: { user: 'healthy', pass: 'h' },
    secured: false,
    lanes: ['clear'],
  });
  const mqtt = await freePort();
  grounds.push({
    name: 'mqtt',
    text: `${http}${jetStreamConfig}mqtt { listen: "127.0.0.1:${mqtt}" }`,
    mqtt,
    quietMs: 30,
    login: { user: 'healthy', pass: 'h' },
    secured: false,
    lanes: ['clear'],
  });
  if (kind === 'tnatsd')
    grounds.push(...dashboardGrounds, await httpApiGround(false), await httpApiGround(true));
  const failed = new Set<string>();
  let first = Number(values.from);
  for (const ground of grounds.filter(({ name }) => (values.ground ?? name) === name)) {
    const fuzzer = await fuzzOn(ground, kind, first);
    first = values.ground ? first : fuzzer.iteration;
    for (const { oracle } of fuzzer.findings) failed.add(oracle);
  }
  for (const oracle of oracles) console.log(`${failed.has(oracle) ? 'not ok' : 'ok'} - ${oracle}`);
  console.log(`# pass ${oracles.length - failed.size}\n# fail ${failed.size}`);
  process.exit(failed.size > 0 ? 1 : 0);
}

main().catch((error: unknown) => {
  console.error(error);
  console.log(`# pass 0\n# fail 1`);
  process.exit(1);
});
