/** Stored wills and added replicas on real servers, beside nats-server and on the stores of 0.9.0. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import { freePort } from '../free-port.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { startMqttCluster } from './harness/cluster.ts';
import { Device, tcp } from './harness/device.ts';
import { type Hello, kept } from './harness/packets.ts';

/** 0.9.0, the last version that stores no will of a connected device. */
const releaseWithoutStoredWills = 'c90ab639';

const withWill = (id: string): Hello => ({
  ...kept(id),
  will: { topic: `status/${id}`, payload: 'offline', qos: 1, retain: true },
});

/** The first server crashes, and one of its devices moves to the second, which knows nothing of stored wills. */
async function crashFirst(t: TestContext, cluster: ProcessJsCluster, ports: number[]) {
  const connect = (index: number, hello?: Hello): Promise<Device> =>
    cluster.until('a CONNACK', () => {
      const socket = tcp(ports[index]!);
      t.after(() => void socket.destroy());
      return new Device(socket).login(hello).catch(() => undefined);
    });
  const watcher = await cluster.connect(cluster.nodes[1]);
  const heard = watcher.collect('status.>');
  for (const id of ['gone', 'moves']) await connect(0, withWill(id));
  await connect(2);
  await cluster.nodes[0]!.kill();
  const moved = await connect(1, kept('moves'));
  assert.equal(moved.connack.sessionPresent, true);
  await cluster.leaderOf('$MQTT_rmsgs');
  await moved.publish('status/moves', 'online', 0, { retain: true });
  await cluster.until('the will', () => heard.some(({ subject }) => subject === 'status.gone'));
  await cluster.sleep(3000);
  const reader = await (await connect(2)).subscribe('status/+');
  await reader.getsOnly('status/gone=offline q0 retain', 'status/moves=online q0 retain');
}

test('wills are published in a cluster with a nats-server', async (t) => {
  const { cluster, ports } = await startMqttCluster(t, ['tnatsd', 'nats-server', 'tnatsd']);
  await crashFirst(t, cluster, ports);
});

test('the streams of 0.9.0 get three replicas after an upgrade, and wills are published', {
  skip: !hasHistory && 'needs the history',
}, async (t) => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const own = (index: number): string => `mqtt { listen: "127.0.0.1:${ports[index]}" }`;
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], { own });
  const older = buildRelease(releaseWithoutStoredWills);
  for (const [index, node] of cluster.nodes.entries()) {
    const other = /^listen: "(.*)"/m.exec(cluster.nodes[index === 1 ? 0 : 1]!.config)![1];
    node.config = node.config.replace(/^routes: .*/m, `routes: ["nats://${other}"]`);
    node.under = older;
  }
  await cluster.startAll();
  await cluster.ready();
  const visit = (index: number, hello: Hello): Promise<Device> =>
    cluster.until('a CONNACK', () =>
      new Device(tcp(ports[index]!)).login(hello).catch(() => undefined),
    );
  await (await visit(1, kept('moves'))).leave();
  const replicas = async (): Promise<string> => {
    const response = await (await cluster.connect(cluster.nodes[1])).tryApi('STREAM.LIST');
    return `${response?.streams?.map(({ config }: Json) => config.num_replicas)}`;
  };
  assert.equal(await replicas(), '1,1,1,1,1');
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const node of cluster.nodes) node.under = [];
  await cluster.startAll();
  await cluster.ready();
  await (await visit(0, {})).leave();
  await cluster.until('three replicas', async () => (await replicas()) === '3,3,3,3,3');
  await cluster.sleep(3000);
  for (const name of ['sess', 'msgs', 'rmsgs', 'out', 'qos2in'])
    await cluster.leaderOf(`$MQTT_${name}`);
  await crashFirst(t, cluster, ports);
});
