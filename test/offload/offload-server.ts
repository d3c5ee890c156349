/** A server process with an `offload` block and short times, and an official client. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstream } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { configOf, settingsFor } from './client.ts';

export const tnatsd = [process.execPath, join(builtRoot, 'bin/tnatsd.cjs')];
export const metadata = { 'tnatsd.offload': 's3', 'tnatsd.offload.local_bytes': '1MB' };

/** It cannot be compressed. */
export const contentOf = (n: number, outputLength = 20_000): Buffer =>
  createHash('shake128', { outputLength }).update(`${n}`).digest();

export function sumOfMetric(page: string, name: string, label: string): number {
  const lines = page
    .split('\n')
    .filter((line) => line.startsWith(`tnatsd_offload_${name}{`) && line.includes(label));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

export class OffloadServer {
  folder = '';
  port = 0;
  httpPort = 0;
  apiPort = 0;
  pid = 0;
  log = '';
  nc!: NatsConnection;
  stop: (signal?: NodeJS.Signals) => Promise<void> = async () => {};

  static async start(
    t: Cleanup,
    endpoint: string,
    more: object = {},
    command = tnatsd,
  ): Promise<OffloadServer> {
    const server = new OffloadServer();
    t.after(() => server.stop('SIGKILL'));
    Object.assign(server, {
      folder: temporaryFolder(t),
      port: await freePort(),
      httpPort: await freePort(),
      apiPort: await freePort(),
    });
    server.configure(endpoint, more);
    await server.run(command);
    return server;
  }

  configure(endpoint: string, more: object, inJetStream = ''): void {
    const api = `http_api { listen: "127.0.0.1:${this.apiPort}", no_tls: true }`;
    const times = { uploadAfter: '1s', sweepInterval: '1s', deleteAfter: '1s' };
    writeFileSync(
      join(this.folder, 'server.conf'),
      configOf({ ...settingsFor(endpoint), ...times, ...more }, inJetStream) + api,
    );
  }

  /** Starts a program on the store. */
  async run(
    [program = '', ...words]: readonly string[] = tnatsd,
    flags = ['-c', 'server.conf'],
  ): Promise<void> {
    const common = [
      '-a',
      '127.0.0.1',
      '-p',
      `${this.port}`,
      '-m',
      `${this.httpPort}`,
      '-sd',
      this.folder,
    ];
    const child = spawn(program, [...words, ...flags, ...common], {
      cwd: this.folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(child, 'close');
    Object.assign(this, { pid: child.pid, log: '' });
    child.stderr.on('data', (text) => (this.log += text));
    this.stop = async (signal = 'SIGINT') => {
      child.kill(signal);
      await ended;
      await this.nc?.close();
    };
    await eventually(
      'the start',
      () => this.log.includes('Server is ready') || (child.stderr.closed && assert.fail(this.log)),
    );
    this.nc = await connect({ port: this.port, reconnect: false });
  }

  async ask(subject: string, body?: object) {
    return JSON.parse(
      (
        await this.nc.request(`$JS.API.${subject}`, body && JSON.stringify(body), {
          timeout: 20_000,
        })
      ).string(),
    );
  }

  async page(path: string): Promise<string> {
    return (await fetch(`http://127.0.0.1:${this.httpPort}${path}`)).text();
  }

  /** The sum of the series of `tnatsd_offload_<name>` whose labels contain a text. */
  async metric(name: string, label = ''): Promise<number> {
    return sumOfMetric(await this.page('/metrics'), name, label);
  }

  /** The size of the files of all streams. */
  get diskBytes(): number {
    const root = join(this.folder, 'jetstream/$G');
    const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
    return names.reduce(
      (sum, name) => sum + (statSync(join(root, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
  }

  /** Publishes on the subject that has the stream's name. */
  async fill(stream: string, count: number): Promise<void> {
    const js = jetstream(this.nc, { timeout: 20_000 });
    for (let n = 1; n <= count; n += 50)
      await Promise.all(Array.from({ length: 50 }, (_, i) => js.publish(stream, contentOf(n + i))));
  }

  async untilOffloaded(stream: string, bytes: number): Promise<void> {
    await eventually(
      `stubs in ${stream}`,
      async () => (await this.metric('offloaded_bytes', `"${stream}"`)) >= bytes,
      60_000,
    );
  }

  async assertReplay(stream: string, count: number): Promise<void> {
    const consumer = await jetstream(this.nc, { timeout: 20_000 }).consumers.get(stream);
    let n = 0;
    for await (const { seq, data } of await consumer.fetch({
      max_messages: count,
      expires: 60_000,
    }))
      assert.ok(seq === ++n && contentOf(n).equals(data), `message ${n}`);
    assert.equal(n, count);
  }
}
