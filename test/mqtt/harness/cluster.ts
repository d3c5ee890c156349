import type { Cleanup } from '../../conformance/spawned-server.ts';
import type { TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import type { JsClusterOptions } from '../../replication/harness/js-cluster.ts';
import { ProcessJsCluster } from '../../replication/harness/process-js-cluster.ts';
import { Device, tcp } from './device.ts';
import type { Hello } from './packets.ts';

async function leadMeta(cluster: ProcessJsCluster, preferred: string): Promise<void> {
  const admin = cluster.client(undefined, 'SYS');
  await cluster.until(`${preferred} as the meta leader`, async () => {
    if ((await cluster.metaLeader()).name === preferred) return true;
    await admin.tryApi('META.LEADER.STEPDOWN', { placement: { preferred } });
    return false;
  });
  admin.close();
}

/** A JetStream cluster with an MQTT port on each server; resolves when each has served a device. */
export async function startMqttCluster(
  t: Cleanup,
  kinds: TargetKind[],
  mqtt = '',
  options: JsClusterOptions = {},
) {
  const ports = await Promise.all(kinds.map(() => freePort()));
  const own = (index: number) =>
    `mqtt { listen: "127.0.0.1:${ports[index]}"\nauthorization { timeout: 60 }\n${mqtt}\n}\nlame_duck_grace_period: "3s"`;
  const cluster = await ProcessJsCluster.start(t, kinds, { ...options, own });
  // In a mixed cluster, one kind of server asks for the streams and the other places them.
  if (kinds[0] !== kinds[1]) await leadMeta(cluster, 'n2');
  const devices: Device[] = [];
  const connect = (index: number, hello: Hello = {}): Promise<Device> => {
    const socket = tcp(ports[index]!);
    t.after(() => void socket.destroy());
    devices.push(new Device(socket, hello.version));
    return devices.at(-1)!.login(hello);
  };
  for (const index of kinds.keys())
    await cluster.until('a first device', () => connect(index).catch(() => false));
  return { cluster, ports, connect, devices };
}
