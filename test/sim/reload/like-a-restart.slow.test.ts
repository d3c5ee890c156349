/**
 * After a reload, connections that already exist behave as they would after a restart with the new file. Each seed plays two
 * worlds with the same clients: one is reloaded, and the other starts with the file. Every client then publishes on every subject,
 * and the same messages must arrive in both.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { simWire } from '../admin/wires.ts';
import { SimCluster, type SimNode } from '../cluster/sim-cluster.ts';
import { type Actor, HttpActor, MqttActor, NatsActor, WebSocketActor } from './actors.ts';
import {
  type Configurations,
  filters,
  generatePair,
  largePayloadBytes,
  ports,
  type ServerName,
  serverNames,
  subjects,
  userNames,
} from './configurations.ts';

const actorTypes = { nats: NatsActor, websocket: WebSocketActor, http: HttpActor, mqtt: MqttActor };
const protocolsOf: Record<ServerName, (keyof typeof actorTypes)[]> = {
  hub: ['nats', 'nats', 'websocket', 'http'],
  far: ['nats', 'nats'],
  peer: ['nats', 'nats'],
  edge: ['nats', 'mqtt', 'mqtt', 'http'],
};
/** Longer than the wait of a leaf node that was refused. */
const settleMs = 35_000;

class World {
  readonly cluster: SimCluster;
  private readonly actors: Actor[] = [];

  private constructor(seed: number) {
    this.cluster = new SimCluster(seed);
  }

  static async start(seed: number, configurations: Configurations): Promise<World> {
    const world = new World(seed);
    const random = new SimRandom(seed).fork('actors');
    for (const name of serverNames) {
      const node = world.cluster.add(name, configurations[name]);
      await world.cluster.start(node);
      // So `far` knows only `hub` when it chooses the server for its gateway.
      await world.run(1500);
      world.addActors(node, random);
    }
    return world;
  }

  private addActors({ name: server, address }: SimNode, random: SimRandom): void {
    const { network } = this.cluster.platform;
    for (const [index, protocol] of protocolsOf[server as ServerName].entries()) {
      const name = `${server}-${protocol}${index}`;
      // Each queue group has one member, so chance does not decide who gets a message.
      const subscriptions = ['', '', `of-${name}`].map((queue) => ({
        subject: random.pick(filters),
        queue,
      }));
      const role = { name, user: random.pick(userNames), subscriptions };
      const to = { address, port: ports[protocol] };
      this.actors.push(
        new actorTypes[protocol](role, (handler) => simWire(network, '10.0.1.1', to, handler)),
      );
    }
  }

  run(ms: number): Promise<void> {
    return this.cluster.platform.time.run(ms);
  }

  /** What arrives when everybody publishes everywhere, and who is connected. */
  async observe(): Promise<string[]> {
    const { actors } = this;
    await this.run(3000);
    for (const actor of actors) actor.join();
    await this.run(3000);
    for (const actor of actors) {
      actor.received.length = 0;
      for (const subject of subjects) actor.publish(subject, `${actor.role.name} ${subject}`);
    }
    await this.run(2000);
    const states = actors.map(({ role, state }) => `${role.name}: ${state}`);
    const messages = actors.flatMap(({ received }) => received);
    // A subscriber to `>` also sees internal deliveries for sessions, which keep a filter that has become forbidden.
    const probes = messages.filter((line) => / got [ab][./][xy] "\w+-\w+ /.test(line));
    return [...states, ...probes.sort()];
  }

  /** Who is disconnected for a large message. */
  async observeLimits(): Promise<string[]> {
    const lines: string[] = [];
    for (const node of this.cluster.nodes) {
      const { server } = node.program!;
      for (const { connection } of server.links.allLeafNodes())
        lines.push(`leaf node connection of ${node.name}: max_payload ${connection.maxPayload}`);
    }
    for (const actor of this.actors) actor.publish('b.y', 'x'.repeat(largePayloadBytes));
    await this.run(1000);
    return [...lines, ...this.actors.map(({ role, state }) => `${role.name} at last: ${state}`)];
  }
}

interface Reload {
  /** Reloads a server whose `config` is the new file. */
  perform(cluster: SimCluster, node: SimNode): Promise<void>;
  readonly staysOld?: boolean;
}

/** The lines that are in `lines` more often than in `others`. */
function surplus(lines: readonly string[], others: readonly string[]): string[] {
  const left = [...others];
  return lines.filter((line) => {
    const at = left.indexOf(line);
    if (at >= 0) left.splice(at, 1);
    return at < 0;
  });
}

/** Returns how many lines the two files of the pair make different. */
async function compare(seed: number, { perform, staysOld }: Reload): Promise<number> {
  const random = new SimRandom(seed);
  const [before, after] = generatePair(seed);
  const reloaded = await World.start(seed, before);
  const first = await reloaded.observe();
  const waiting = [...reloaded.cluster.nodes];
  while (waiting.length > 0) {
    const [node] = waiting.splice(random.below(waiting.length), 1);
    node!.config = after[node!.name as ServerName];
    await perform(reloaded.cluster, node!);
    await reloaded.run(random.pick([0, 5, 2000]));
  }
  await reloaded.run(settleMs);
  const restarted = await World.start(seed, staysOld ? before : after);
  const [found, expected] = [await reloaded.observe(), await restarted.observe()];
  const changed = expected.filter((line) => !first.includes(line)).length;
  found.push(...(await reloaded.observeLimits()));
  expected.push(...(await restarted.observeLimits()));
  const [extra, missing] = [surplus(found, expected), surplus(expected, found)];
  assert.deepEqual({ extra, missing }, { extra: [], missing: [] });
  return changed;
}

test('after a reload, existing connections behave as after a restart', async () => {
  const perform: Reload['perform'] = (cluster, node) => cluster.reload(node);
  const changes = await eachSeed(12, (seed) => compare(seed, { perform }));
  assert.ok(changes.filter((count) => count > 0).length > changes.length / 2);
});

test('a step of a reload that fails does not keep the others from being applied', async () => {
  const perform: Reload['perform'] = async (cluster, node) => {
    node.config += 'debug: true';
    node.configureLog = () => assert.fail('the log cannot be opened');
    await assert.rejects(cluster.reload(node), /the log cannot be opened/);
  };
  await eachSeed(2, (seed) => compare(seed, { perform }));
});

test('a reload that is refused changes nothing', async () => {
  const perform: Reload['perform'] = async (cluster, node) => {
    node.config += 'max_closed_clients: 7';
    await assert.rejects(cluster.reload(node), /not supported for MaxClosedClients/);
  };
  await eachSeed(1, (seed) => compare(seed, { perform, staysOld: true }));
});
