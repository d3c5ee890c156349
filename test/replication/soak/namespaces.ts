/**
 * Partitions in which the kernel drops packets; for root on Linux. The program runs once more in a network namespace of
 * its own, and routes there between one namespace for each server. The machine's network is not touched, and the
 * namespaces have no names: they end with their processes.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync, writeFileSync } from 'node:fs';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { nodeConfig } from '../harness/js-cluster.ts';
import type { ProcessJsNode } from '../harness/process-js-cluster.ts';
import type { Partitions } from './partitions.ts';

const ownNamespace = (): string => readlinkSync('/proc/self/ns/net');

function ip(commands: readonly string[], under: readonly string[] = []): void {
  const [program, ...args] = [...under, 'ip', '-batch', '-'];
  execFileSync(program, args, { input: `${commands.join('\n')}\n` });
}

export function isInOwnNamespace(): boolean {
  const outer = process.env.SOAK_OUTER_NAMESPACE;
  return outer !== undefined && outer !== ownNamespace();
}

/** Returns the exit code of that run; undefined: it is not possible here. */
export function runInOwnNamespace(): number | undefined {
  const probe = 'ip link add type veth && ip rule add blackhole && nsenter --version';
  if (spawnSync('unshare', ['--net', 'sh', '-c', probe]).status !== 0) return undefined;
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const args = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...again];
  const env = { ...process.env, SOAK_OUTER_NAMESPACE: ownNamespace() };
  return spawnSync('unshare', args, { stdio: 'inherit', env }).status ?? 1;
}

async function giveNamespace(t: Cleanup, node: ProcessJsNode, net: string): Promise<void> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
  t.after(() => void holder.kill());
  await once(holder.stdout, 'data');
  node.host = `${net}.2`;
  node.under = ['nsenter', '--target', String(holder.pid), '--net'];
  ip([
    `link add ${node.name} type veth peer name eth0 netns ${holder.pid}`,
    `address add ${net}.1/24 dev ${node.name}`,
    `link set ${node.name} up`,
  ]);
  const inside = ['link set lo up', `address add ${node.host}/24 dev eth0`, 'link set eth0 up'];
  ip([...inside, `route add default via ${net}.1`], node.under);
}

/** Before the servers start, and only where `isInOwnNamespace`. */
export async function namespacePartitions(
  t: Cleanup,
  nodes: readonly ProcessJsNode[],
): Promise<Partitions> {
  writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
  for (const [index, node] of nodes.entries()) await giveNamespace(t, node, `10.0.${index + 1}`);
  const routes = nodes.map(({ host, ports }) => `${host}:${ports.route}`);
  for (const [index, node] of nodes.entries()) {
    node.config = nodeConfig(
      {},
      { index, storeDir: node.storeDir, listen: routes[index]!, routes },
    );
  }
  const rules: string[] = [];
  return {
    block(from, to) {
      rules.push(`from ${from.host} to ${to.host} blackhole`);
      ip([`rule add ${rules.at(-1)}`]);
    },
    heal: () => ip(rules.splice(0).map((rule) => `rule del ${rule}`)),
  };
}
