/** MQTT devices with stored sessions, which all reconnect at once and find a message each. */
import { connect, type MqttClient } from 'mqtt';
import { mapConcurrently } from '../../src/base/concurrently.ts';
import { freePort } from '../../test/free-port.ts';
import type { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import { coreShareOf, type Figures, memoryOf, secondsOf } from './costs.ts';
import { upTo } from './fleet.ts';

const ports = await Promise.all(upTo(3).map(() => freePort()));

export const withMqtt = { own: (index: number) => `mqtt { listen: "127.0.0.1:${ports[index]}" }` };

/** Like a device, it connects again after a failure. */
function dial(device: number): MqttClient {
  const options = { clientId: `d${device}`, clean: false, reconnectOnConnackError: true };
  return connect(`mqtt://127.0.0.1:${ports[device % 3]}`, options).on('error', () => {});
}

export async function measureSessions(
  cluster: ProcessJsCluster,
  { count, restScale }: { readonly count: number; readonly restScale: number },
  note: Figures,
): Promise<void> {
  const devices = upTo(count);
  const subscribe = async (device: number): Promise<void> => {
    const client = dial(device);
    await client.subscribeAsync(`to/${device}`, { qos: 1 });
    await client.endAsync();
  };
  note('creating them', await secondsOf(() => mapConcurrently(devices, 16, subscribe)));
  const publisher = dial(count);
  await mapConcurrently(devices, 64, (one) => publisher.publishAsync(`to/${one}`, 'x', { qos: 1 }));
  await publisher.endAsync();
  await cluster.sleep(30_000 * restScale);

  const elections = cluster.client().collect('$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>');
  const missing = new Set(devices);
  const clients = devices.map((one) => dial(one).on('message', () => missing.delete(one)));
  try {
    const reconnect = () => cluster.until('all messages', () => missing.size === 0, 300_000);
    note('until all have reconnected, and have their message', await secondsOf(reconnect));
    await cluster.sleep(30_000 * restScale);
    note('elections meanwhile', `${elections.length}`);
    note('most memory of a server', memoryOf(cluster, 'VmHWM'));
    const share = await coreShareOf(cluster, 10_000 * restScale);
    note('share of a core for each server, 30 s later', `${share.toFixed(1)} %`);
  } finally {
    for (const client of clients) client.end(true);
  }
}
