/** No message and no session is lost when servers end or leaders change. Too slow for `npm test`. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, it } from 'node:test';
import { Broker } from './harness/broker.ts';
import { startMqttCluster } from './harness/cluster.ts';
import { survives } from './harness/traffic.ts';

const mqtt = 'ack_wait: "2s"';

describe('under load at QoS 1 and 2', { concurrency: true }, () => {
  it('kill -9 and a restart lose nothing, and double nothing of QoS 2', async (t) => {
    const broker = await Broker.start(t, 'tnatsd', { mqtt });
    const signals = ['SIGKILL', 'SIGINT', 'SIGKILL'] as const;
    await survives(
      t,
      [broker.ports.mqtt],
      signals.map((signal) => () => broker.restart(signal)),
    );
  });

  it('nor do new leaders, and the loss of a server with its devices', async (t) => {
    const { cluster, ports } = await startMqttCluster(t, ['tnatsd', 'tnatsd', 'tnatsd'], mqtt);
    const admin = await cluster.connect();
    const stepDown = async () => {
      for (const {
        config: { name },
      } of (await admin.api('STREAM.LIST')).streams) {
        const { consumers } = await admin.api(`CONSUMER.NAMES.${name}`);
        for (const consumer of consumers)
          await admin.tryApi(`CONSUMER.LEADER.STEPDOWN.${name}.${consumer}`);
        await admin.api(`STREAM.LEADER.STEPDOWN.${name}`);
      }
    };
    await survives(t, ports, [stepDown, () => cluster.nodes[0]!.kill()]);
  });
});

it('with durability: replicated, kill -9 of all servers loses nothing', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const { cluster, ports } = await startMqttCluster(t, ['tnatsd', 'tnatsd', 'tnatsd'], mqtt, {
    jetstream: 'durability: replicated',
  });
  const killAll = async () => {
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const { storeDir } of cluster.nodes)
      assert.ok(
        existsSync(`${storeDir}/jetstream/SYS/early.0.tnatsd`),
        'nothing was confirmed early',
      );
    await cluster.startAll();
  };
  await survives(t, ports, [killAll]);
});
