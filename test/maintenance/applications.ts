/** Applications with the official clients at their defaults. Each publishes one job after another, works them off, and never retries. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type JsMsg, jetstream } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import mqtt from 'mqtt';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import { pythonWithClient } from '../interop/python-client.ts';
import { pause } from '../patience.ts';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import { addConsumer } from '../replication/steps/peers-world.ts';
import { ackWaitSeconds, type Door } from './site.ts';
import type { Tally } from './tally.ts';

export interface Application {
  /** Of its consumer, and the last token of its subject. */
  readonly name: string;
  readonly t: Cleanup;
  readonly door: Door;
  readonly tally: Tally;
  /** For the setup only. */
  readonly admin: JsClient;
}

/** The programs in Go and Python have the same pace. */
const apartMs = 50;

function repeat({ t, tally }: Application, step: () => Promise<void>): void {
  let goesOn = true;
  t.after(() => void (goesOn = false));
  void (async () => {
    while (goesOn) {
      await step().catch(tally.onError);
      await pause(apartMs);
    }
  })();
}

function publishJobs(app: Application, publish: (subject: string, job: string) => unknown): void {
  let job = 0;
  repeat(app, async () => {
    await publish(`jobs.${app.name}`, String(++job));
    app.tally.onSent(job);
  });
}

function addWorkerConsumer(
  { admin, name }: Application,
  stream = 'JOBS',
  more = {},
): Promise<Json> {
  const config = {
    durable_name: name,
    filter_subject: `jobs.${name}`,
    ack_wait: ackWaitSeconds * 1e9,
  };
  return addConsumer(admin, stream, { ...config, ...more });
}

async function consume(
  app: Application,
  stream: string,
  config = {},
  work?: (msg: JsMsg) => void,
): Promise<NatsConnection> {
  const { t, door, name, tally } = app;
  await addWorkerConsumer(app, stream, config);
  const nc = await connect({ servers: door.nats });
  const finish = (msg: JsMsg): void => {
    tally.onReceived(Number(msg.string()), msg.redelivered);
    msg.ack();
  };
  const consumer = await jetstream(nc, door.domain ? { domain: door.domain } : {}).consumers.get(
    stream,
    name,
  );
  const messages = await consumer.consume({ callback: work ?? finish });
  void messages.closed().then((error) => error && tally.onError(error));
  t.after(() => messages.close().then(() => nc.close()));
  return nc;
}

async function javascript(app: Application, stream = 'JOBS', config = {}): Promise<void> {
  const js = jetstream(await consume(app, stream, config));
  publishJobs(app, (subject, job) => js.publish(subject, job));
}

/** Publishes without a reply subject. */
async function plain(app: Application): Promise<void> {
  const nc = await consume(app, 'JOBS');
  publishJobs(app, (subject, job) => nc.publish(subject, job));
}

/** Terminates each job, and counts its dead letter. */
async function letters(app: Application): Promise<void> {
  await consume(app, 'JOBS', { metadata: { 'tnatsd.dead_letter': 'all' } }, (msg) => {
    if (msg.redelivered) app.tally.onError('a terminated job was delivered again');
    msg.term();
  });
  await javascript(app, 'AFTER', { filter_subject: `_DLQ.JOBS.${app.name}.>` });
}

async function device(app: Application): Promise<void> {
  const { t, door, name, tally } = app;
  const client = await mqtt.connectAsync(
    `mqtt://${door.mqtt}`,
    { clientId: name, clean: false },
    false,
  );
  t.after(() => void client.end(true));
  client.on('error', tally.onError).on('close', () => tally.onError('disconnected'));
  client.on('message', (_topic, job, { dup }) => tally.onReceived(Number(job.toString()), dup));
  await client.subscribeAsync(`devices/${name}`, { qos: 1 });
  publishJobs(app, (_subject, job) => client.publishAsync(`devices/${name}`, job, { qos: 1 }));
}

async function http(app: Application): Promise<void> {
  const post = async (path: string, body = ''): Promise<Json> => {
    const response = await fetch(`http://${app.door.http}/v1/js/${path}`, { method: 'POST', body });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
    return JSON.parse(text || '[]');
  };
  await addWorkerConsumer(app);
  publishJobs(app, (subject, job) => post(`publish/${subject}`, job));
  repeat(app, async () => {
    const jobs: Json[] = await post(`streams/JOBS/consumers/${app.name}/next?batch=100`);
    for (const { data, reply } of jobs)
      app.tally.onReceived(Number(atob(data)), reply.split('.').at(-5) !== '1');
    if (jobs.length > 0) await post('ack', JSON.stringify(jobs.map(({ reply }) => reply)));
  });
}

/** The program prints `sent <job>`, `received <job> <deliveries>`, or an error. It ends with its input. */
async function runWorker(
  app: Application,
  [command, ...args]: readonly [string, ...string[]],
  env = {},
): Promise<void> {
  const { t, door, name, tally } = app;
  await addWorkerConsumer(app);
  const child = spawn(command, [...args, `nats://${door.nats}`, name, door.domain], {
    env: { ...process.env, ...env },
  });
  t.after(() => void child.kill('SIGKILL'));
  child.on('error', tally.onError).stderr.on('data', tally.onError);
  createInterface(child.stdout).on('line', (line) => {
    const [what, job, deliveries] = line.split(' ');
    if (what === 'sent') tally.onSent(Number(job));
    else if (what === 'received') tally.onReceived(Number(job), deliveries !== '1');
    else tally.onError(line);
  });
}

const goWorkers = new WeakMap<Cleanup, string>();

function go(app: Application): Promise<void> {
  let path = goWorkers.get(app.t);
  if (path === undefined) {
    goWorkers.set(app.t, (path = join(temporaryFolder(app.t), 'worker')));
    execFileSync('go', ['build', '-o', path, './worker'], {
      cwd: join(projectRoot, 'test/interop/go'),
    });
  }
  return runWorker(app, [path]);
}

function python(app: Application): Promise<void> {
  const found = pythonWithClient();
  if ('missing' in found) throw new Error(found.missing);
  return runWorker(
    app,
    ['python3', '-u', join(projectRoot, 'test/interop/python/worker.py')],
    found.env,
  );
}

/** Reads its jobs from a stream that sources them. */
const source = (app: Application): Promise<void> => javascript(app, 'AFTER');

export const applications = { javascript, go, python, mqtt: device, plain, source, letters, http };
