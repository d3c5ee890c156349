/** Follows docs/WALKTHROUGH.md with the real `nats` CLI. Only the ports and the time until a restart are changed. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { SpawnedServer } from '../conformance/spawned-server.ts';
import { freePortsInARow } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { commandsOf, walkthroughPage } from './blocks.ts';
import { ensureTool } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');
const waitMs = 60_000;

async function demoArguments(): Promise<{ args: string[]; client: number; http: number }> {
  const [client, http, cluster] = [
    await freePortsInARow(3),
    await freePortsInARow(3),
    await freePortsInARow(3),
  ];
  const flags = `--port ${client} --http_port ${http} --cluster_port ${cluster} --restart_after 12`;
  return { args: ['demo', ...flags.split(' ')], client, http };
}

const page = async (url: string) => JSON.parse(await (await fetch(url)).text());
const isRunning = (pid: number): boolean => existsSync(`/proc/${pid}`);

test('the walk-through: three servers, a killed leader, its return, and Ctrl-C', async (t) => {
  const [first, ...commands] = commandsOf(walkthroughPage);
  assert.equal(first?.text, 'tnatsd demo');
  const { args, client, http } = await demoArguments();
  let demo: SpawnedServer | undefined;
  // Before the hook that kills it, which would leave its servers running.
  t.after(async () => {
    await Promise.all([demo?.signal('SIGTERM'), demo?.exit]);
  });
  demo = SpawnedServer.start(t, args);
  await eventually('the cluster', () => demo.stdout.includes('Ctrl-C'), waitMs);
  const pids = () => [...demo.stdout.matchAll(/process (\d+)/g)].map(([, pid]) => Number(pid));
  const env: NodeJS.ProcessEnv = {
    PATH: `${join(projectRoot, '.cache/go-bin')}:${process.env.PATH}`,
  };
  let leader = -1;
  const findings = async () => page(`http://127.0.0.1:${http + ((leader + 1) % 3)}/findings`);

  for (const { text, comment } of commands) {
    const line = text.replace(/\b422([234])\b/g, (_, last) => `${client + Number(last) - 2}`);
    if (line.startsWith('export NATS_URL=')) env.NATS_URL = line.split('=')[1];
    else if (line === 'kill -9 PID') {
      process.kill(pids()[leader]!, 'SIGKILL');
      await eventually('the lost server', async () =>
        JSON.stringify(await findings()).includes(`n${leader + 1}`),
      );
    } else {
      const { stdout, stderr } = await promisify(execFile)('sh', ['-c', line], {
        env,
        timeout: waitMs,
      });
      assert.ok(
        (stdout + stderr).includes(comment.replace('→ ', '')),
        `${text}\n${stdout}${stderr}`,
      );
      leader = Number(/Leader: n(\d)/.exec(stdout)?.[1] ?? leader + 1) - 1;
    }
  }
  const hasCaughtUp = async () =>
    (await page(`http://127.0.0.1:${http + leader}/jsz`)).messages === 2;
  await eventually('the return of the server', () => hasCaughtUp().catch(() => false), waitMs);
  await eventually('no findings', async () => (await findings()).findings.length === 0, waitMs);

  const folder = /are in (\S+)/.exec(demo.stdout)![1]!;
  assert.equal(pids().filter(isRunning).length, 3);
  demo.signal('SIGINT');
  assert.equal(await demo.exit, 0);
  assert.deepEqual([pids().filter(isRunning), existsSync(folder)], [[], false]);
});

test('a port that is in use, and a wrong flag, end it with the reason', async (t) => {
  const { args, client } = await demoArguments();
  const taken = createServer().listen(client + 1, '127.0.0.1');
  t.after(() => void taken.close());
  await once(taken, 'listening');
  const inUse = await SpawnedServer.run(t, args);
  assert.equal(inUse.code, 1);
  assert.match(inUse.stderr, /n2 could not start.*address already in use/s);
  const wrong = await SpawnedServer.run(t, ['demo', '--port', 'x']);
  assert.match(wrong.stderr, /--port takes a number from 1 to 65533, not "x"/);
});
