/** Partitions without privileges: routes reach each server through a proxy on the loopback address, which can stop reading. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { freePort } from '../../free-port.ts';
import { nodeConfig } from '../harness/js-cluster.ts';
import type { ProcessJsNode } from '../harness/process-js-cluster.ts';
import type { Partitions } from './partitions.ts';

class Proxies implements Partitions {
  private readonly blocked = new Set<string>();
  private readonly held: (() => void)[] = [];

  block(from: ProcessJsNode, to: ProcessJsNode): void {
    this.blocked.add(`${from.name} ${to.name}`);
  }

  heal(): void {
    this.blocked.clear();
    for (const pass of this.held.splice(0)) pass();
  }

  serve(near: Socket, node: ProcessJsNode): void {
    const far = connect({ port: node.ports.route, host: '127.0.0.1', noDelay: true });
    // Its INFO tells who calls.
    let caller: string | undefined;
    near.on('data', (bytes) => {
      caller ??= /"server_name":"(\w+)"/.exec(bytes.toString('latin1'))?.[1];
    });
    this.forward(near, far, () => `${caller} ${node.name}`);
    this.forward(far, near, () => `${node.name} ${caller}`);
  }

  private forward(from: Socket, to: Socket, direction: () => string): void {
    from.on('data', (bytes) => {
      const pass = (): void => void to.write(bytes, () => from.resume());
      from.pause();
      if (this.blocked.has(direction())) this.held.push(pass);
      else pass();
    });
    from.on('error', () => {}).on('close', () => to.destroy());
  }
}

/** Before the servers start. */
export async function proxyPartitions(
  t: Cleanup,
  nodes: readonly ProcessJsNode[],
): Promise<Partitions> {
  const proxies = new Proxies();
  const ports = await Promise.all(nodes.map(freePort));
  const routes = ports.map((port) => `127.0.0.1:${port}`);
  for (const [index, node] of nodes.entries()) {
    const server = createServer({ noDelay: true }, (socket) => proxies.serve(socket, node));
    await once(server.listen(ports[index], '127.0.0.1'), 'listening');
    t.after(() => void server.close());
    const place = {
      index,
      storeDir: node.storeDir,
      listen: `127.0.0.1:${node.ports.route}`,
      routes,
    };
    node.config = nodeConfig({ cluster: `advertise: "${routes[index]}"` }, place);
  }
  return proxies;
}
