/** A store whose accounts lie one level too high or too low is never taken for an empty one without a word. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeDirectory } from '../../src/platform/files/replace-file.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { logged } from '../replication/repair/healing-steps.ts';

/** A stopped server. Each of the accounts has a stream with one message. */
async function stoppedWith(...accounts: string[]) {
  const cluster = await SimJsCluster.alone();
  const node = cluster.node('n1');
  for (const account of accounts) {
    const client = cluster.client(node, account);
    await client.api('STREAM.CREATE.S', { name: 'S' });
    await client.store('S');
  }
  await node.stop();
  const make = (path: string) => cluster.time.drive(makeDirectory(node.disk, path, 0o700));
  const moveA = async (from: string, to: string): Promise<void> => {
    await make(to);
    await cluster.time.drive(node.disk.rename(`${from}/A`, `${to}/A`));
  };
  return { cluster, node, make, moveA };
}

test('a store whose accounts are all misplaced is refused until they are moved', async () => {
  for (const wrong of ['/data', '/data/jetstream/jetstream']) {
    const { cluster, node, moveA } = await stoppedWith('A');
    await moveA('/data/jetstream', wrong);
    await assert.rejects(node.start(), new RegExp(`"${wrong}" has accounts with streams \\(A\\)`));
    await moveA(wrong, '/data/jetstream');
    await node.start();
    assert.equal(await cluster.client().store('S'), 2);
  }
});

test('a store_dir that names the directory jetstream itself is refused with the right one', async () => {
  const { cluster, node } = await stoppedWith('A');
  const right = node.config;
  node.config = right.replace('"/data"', '"/data/jetstream"');
  await assert.rejects(node.start(), /set store_dir to "\/data"/);
  node.config = right;
  await node.start();
  assert.equal(await cluster.client().store('S'), 2);
});

test('a store that is in use starts with a warning about a misplaced account', async () => {
  const { cluster, node, moveA } = await stoppedWith('A', 'B');
  await moveA('/data/jetstream', '/data');
  await node.start();
  assert.equal(logged(node, /"\/data" has accounts with streams \(A\)/).length, 1);
  assert.equal(await cluster.client(node, 'B').store('S'), 2);
});

test('other directories in store_dir are not taken for accounts', async () => {
  const { node, make } = await stoppedWith();
  await make('/data/video/streams/live');
  await node.start();
  assert.deepEqual(logged(node, /has accounts/), []);
});
