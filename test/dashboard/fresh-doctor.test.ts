/** A server reuses its last check for a while. An operator who has just changed something must not be shown that one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { doctor } from './doctor.ts';
import { findingsOf } from './sim-findings.ts';

test('the doctor asks again until the check is newer than its first request', async (t) => {
  const at = (second: number) => `2027-01-01T00:00:0${second}Z`;
  const old = { status: 'warning', findings: [{ severity: 'warning', cause: 'It is over.' }] };
  const documents = [
    { ...old, now: at(2), reused_from: at(1) },
    { ...old, now: at(3), reused_from: at(1) },
    { status: 'ok', findings: [], now: at(5), reused_from: at(4) },
  ];
  const server = createServer((_, response) => response.end(JSON.stringify(documents.shift())));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { code } = await doctor(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  assert.deepEqual([code, documents], [0, []]);
});

test('a server says when it has reused a check', async () => {
  const cluster = await SimJsCluster.start();
  const reusedAfter = async (ms: number) => {
    await cluster.sleep(ms);
    return (await findingsOf(cluster, cluster.node('n1'))).reused_from !== undefined;
  };
  const reused = [await reusedAfter(5000), await reusedAfter(10), await reusedAfter(11_000)];
  assert.deepEqual(reused, [false, true, false]);
});
