/** The stories of an origin with another history, with a nats-server as that origin. */
import { cpSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { freePort } from '../../free-port.ts';
import type { Json } from '../harness/js-client.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { OriginWorld, originStories } from './origin-stories.ts';

async function prepare(t: TestContext) {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'nats-server']);
  const [leaf, hub] = [cluster.node('n1'), cluster.node('n2')];
  const world = new OriginWorld({
    cluster,
    leafAddress: `127.0.0.1:${await freePort()}`,
    saveStore() {
      cpSync(hub.storeDir, `${hub.storeDir}.saved`, { recursive: true });
      return async () => {
        await hub.wipe();
        cpSync(`${hub.storeDir}.saved`, hub.storeDir, { recursive: true });
      };
    },
    async findingsOf() {
      const response = await fetch(`http://127.0.0.1:${leaf.ports.http}/findings`);
      return ((await response.json()) as Json).findings;
    },
  });
  return { world, hub };
}

for (const [name, story] of Object.entries(originStories))
  test(`on nats-server: ${name}`, async (t) => story((await prepare(t)).world));

for (const version of ['2.10.29', '2.11.17']) {
  test(`copies go on when nats-server ${version} has removed the last copied message`, async (t) => {
    const { world, hub } = await prepare(t);
    await hub.startVersion(version);
    await world.begin();
    await world.publish('ab');
    await world.expect('ab', 'ab');
    await world.unseen(() => world.origin.api('STREAM.PURGE.O').then(() => world.publish('c')));
    await world.expect('abc', 'abc');
  });
}
