/** One server on a simulated network in which bytes take no time: whatever takes time is a timer of the server. */
import { firstSeed } from '../../../src/base/test-support/seeds.ts';
import { SimCluster, type SimNode } from '../cluster/sim-cluster.ts';
import { type PeerStream, TimedPeer } from './timed-peer.ts';

export const ports = {
  client: 4222,
  websocket: 8080,
  mqtt: 1883,
  route: 6222,
  gateway: 7222,
  leafnode: 7422,
};
export type Door = keyof typeof ports;

/** Where the peers are. */
export const elsewhere = '10.0.9.1';

const heads: Record<Exclude<Door, 'client'>, string> = {
  websocket: 'websocket { no_tls: true',
  mqtt: 'jetstream { store_dir: "/store" }\nmqtt {',
  route: 'cluster { name: C',
  gateway: 'gateway { name: C',
  leafnode: 'leafnodes {',
};

/** The configuration that opens a door; `lines` stand in its block. */
export const opened = (door: Door, lines = ''): string =>
  door === 'client' ? `${lines}\n` : `${heads[door]}\nport: ${ports[door]}\n${lines}\n}\n`;

export class LoneServer {
  readonly cluster = new SimCluster(firstSeed);
  readonly node: SimNode;
  /** The connections that the server has made to `elsewhere`, on the ports of all doors. */
  readonly dialled: TimedPeer[] = [];
  private readonly peers: TimedPeer[] = [];

  private constructor(config: string) {
    const { network } = this.cluster.platform;
    network.link = { ...network.link, latencyMs: 0, jitterMs: 0, bytesPerMs: Infinity };
    this.node = this.cluster.add('lone', config);
    for (const port of Object.values(ports)) {
      network.listen(elsewhere, port, (stream) => {
        this.dialled.push(this.watch(stream));
        stream.resume();
      });
    }
  }

  static async start(...config: string[]): Promise<LoneServer> {
    const server = new LoneServer(config.join('\n'));
    await server.cluster.start(server.node);
    return server;
  }

  dial(door: Door = 'client'): TimedPeer {
    const to = { address: this.node.address, port: ports[door] };
    return this.watch(this.cluster.platform.network.dial(elsewhere, to));
  }

  /** With 0, everything happens that needs no time. */
  async run(ms: number): Promise<void> {
    const { time } = this.cluster.platform;
    const untilMs = time.monotonicMs() + ms;
    do {
      await time.settle();
      for (const peer of this.peers) peer.look();
    } while (time.turn(untilMs));
    time.runSync(untilMs - time.monotonicMs());
  }

  /** Stops in the millisecond in which it is done. */
  async runUntil(isDone: () => boolean): Promise<void> {
    await this.run(0);
    for (let leftMs = 10_000; !isDone(); leftMs--) {
      if (leftMs === 0) throw new Error(`not in 10 s: ${isDone}`);
      await this.run(1);
    }
  }

  private watch(stream: PeerStream): TimedPeer {
    const peer = new TimedPeer(this.cluster, stream);
    this.peers.push(peer);
    return peer;
  }
}
