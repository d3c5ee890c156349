/** Hubs and leaf nodes: ours inside the process, real ones beside it; and clients by hand on them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { startTestServer } from '../../src/testing.ts';
import { Peer } from '../accounts/peer.ts';
import { startTarget, type TargetKind } from '../conformance/target.ts';
import { pause, until } from '../patience.ts';

export { until } from '../patience.ts';

export interface Node {
  readonly kind: TargetKind;
  readonly port: number;
  log(): string;
  /** A client that has logged in; the password is `p`. */
  connect(user?: string): Promise<Peer>;
  /** Replaces the configuration. */
  reload(text: string): Promise<void>;
  lameDuck(): void;
  stop(): Promise<void>;
}

export async function startNode(t: TestContext, kind: TargetKind, text: string): Promise<Node> {
  const node = kind === 'tnatsd' ? await startOurs(text) : await startReal(text);
  t.after(() => node.stop());
  return node;
}

async function clientOf(port: number, user: string | undefined): Promise<Peer> {
  const peer = new Peer(connect(port, '127.0.0.1'), user ?? '');
  await peer.send('');
  return peer;
}

async function startOurs(text: string): Promise<Node> {
  const directory = mkdtempSync(join(tmpdir(), 'tnatsd-leaf-'));
  const configFile = join(directory, 'server.conf');
  const write = (next: string): void =>
    writeFileSync(configFile, next.replaceAll('@DIR@', directory));
  write(text);
  const test = await startTestServer({ configFile, confineFile: false, debug: true });
  return {
    kind: 'tnatsd',
    port: test.port,
    log: () => test.log.join('\n'),
    connect: (user) => clientOf(test.port, user),
    reload: (next) => {
      write(next);
      return test.server.reload();
    },
    lameDuck: () => void test.server.lameDuck(),
    stop: async () => {
      await test.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

async function startReal(text: string): Promise<Node> {
  const target = await startTarget('nats-server', {
    text,
    flags: ['-a', '127.0.0.1', '-p', '-1', '-D'],
  });
  return {
    kind: 'nats-server',
    port: target.clientPort,
    log: () => target.log(),
    connect: (user) => clientOf(target.clientPort, user),
    reload: async (next) => {
      await target.reload(next);
    },
    lameDuck: () => target.signal('SIGUSR2'),
    stop: () => target.stop(),
  };
}

/** Matches a probe of `reach` as a client receives it. */
export const probeFrames = /MSG \S+ \d+ \d+\r\nprobe \d+\r\n/g;

/**
 * Publishes numbered probes on `subject` until `to`, which must have subscribed, has received the newest one. Its
 * interest has then reached `from`, and no probe is still on the way to it.
 */
export async function reach(from: Peer, to: Peer, subject: string): Promise<void> {
  let sent = 0;
  await until(async () => {
    const probe = `probe ${++sent}`;
    await from.send(`PUB ${subject} ${probe.length}\r\n${probe}\r\n`);
    // Each probe gets more time than the one before, so that one is in time on a busy machine too.
    await pause(2 * sent);
    return (await to.send('')).includes(`${probe}\r\n`);
  });
}
