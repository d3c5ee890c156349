/**
 * The system account and services of mixed clusters against those of real servers. `RECORD=1` writes anew what real
 * servers tell, which `test/cluster/system.slow.test.ts` compares with.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { startCluster } from '../cluster/mixed.ts';
import { OldServer, traceToOldServer } from '../cluster/old-server.ts';
import { config, enter, play, stories } from '../cluster/system-stories.ts';
import type { TargetKind } from '../conformance/target.ts';

const real = 'nats-server';
const ours = 'tnatsd';
const recordFile = join(projectRoot, 'test/cluster/system-stories.json');

/** What a server tells a route about its interest, without its id. */
async function announced(t: TestContext, kind: TargetKind): Promise<string[]> {
  const [node] = await startCluster(t, [kind], config);
  const peer = await OldServer.join(node!.routePort);
  t.after(() => peer.end());
  const text = await peer.until('$SYS.LATENCY', 'PONG');
  const own = (JSON.parse(/INFO (.*)/.exec(text)![1]!) as { server_id: string }).server_id;
  const lines = text.replaceAll(own, '<id>').split('\r\n');
  return lines.filter((line) => line.startsWith('RS+')).sort();
}

test('a server tells others exactly the interest that a real one tells', async (t) => {
  assert.deepEqual(await announced(t, ours), await announced(t, real));
});

test('a trace tells of a server that does not trace', async (t) => {
  const tell = async (kind: TargetKind): Promise<unknown> => {
    const [node] = await startCluster(t, [kind], config);
    return traceToOldServer(node!.target.clientPort, node!.routePort);
  };
  assert.deepEqual(await tell(ours), await tell(real));
});

const told: Record<string, unknown> =
  process.env.RECORD === '1' ? {} : JSON.parse(readFileSync(recordFile, 'utf8'));

const mixtures: readonly TargetKind[][] = [
  [real, real],
  [ours, real],
  [real, ours],
  [ours, ours],
];
for (const kinds of mixtures) {
  test(`a cluster of ${kinds.join(' and ')}`, { timeout: 120_000 }, async (t) => {
    const nodes = await startCluster(t, kinds, config);
    const servers = nodes.map(({ target }) => ({
      clientPort: target.clientPort,
      stop: () => target.signal('SIGTERM'),
    }));
    const sys = await enter(servers);
    for (const [name, tell] of Object.entries(stories)) {
      await t.test(name, async () => {
        const story = await play(tell, servers, sys);
        told[name] ??= story;
        assert.deepEqual(story, told[name]);
      });
    }
  });
}

test.after(() => {
  if (process.env.RECORD === '1') writeFileSync(recordFile, `${JSON.stringify(told, null, 1)}\n`);
});
