import type { Cleanup } from '../../conformance/spawned-server.ts';
import type { TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import { ProcessJsCluster } from '../../replication/harness/process-js-cluster.ts';
import { Device, tcp } from './device.ts';
import type { Hello } from './packets.ts';

/** A JetStream cluster with an MQTT port on each server; resolves when each has served a device. */
export async function startMqttCluster(t: Cleanup, kinds: TargetKind[], mqtt = '') {
  const ports = await Promise.all(kinds.map(() => freePort()));
  const own = (index: number) =>
    `mqtt { listen: "127.0.0.1:${ports[index]}"\n${mqtt}\n}\nlame_duck_grace_period: "100ms"`;
  const cluster = await ProcessJsCluster.start(t, kinds, { own });
  const connect = (index: number, hello: Hello = {}): Promise<Device> => {
    const socket = tcp(ports[index]!);
    t.after(() => void socket.destroy());
    return new Device(socket, hello.version).login(hello);
  };
  for (const index of kinds.keys())
    await cluster.until('a first device', () => connect(index).catch(() => false));
  return { cluster, ports, connect };
}
