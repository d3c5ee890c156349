/** What goes wrong in a random trial, and what its administrators do. Each tells what it did. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { damageable, flipBit } from './damage.ts';
import { copiesOf } from './replicas.ts';
import type { Trial } from './trial.ts';

export interface Scene {
  readonly trial: Trial;
  readonly random: SimRandom;
  /** The only one that may lose data until the cluster has healed. */
  readonly victim: SimJsNode;
  /** Those whose processes may end. */
  readonly mortals: readonly SimJsNode[];
  /** With `durability: replicated`, only these lose power. The others are killed instead. */
  readonly unpowered?: readonly SimJsNode[];
  /** What streams may be scaled to. */
  readonly sizes: readonly number[];
}

export type Fault = (scene: Scene) => void | Promise<void>;

const namesOf = (nodes: readonly SimJsNode[]): string => nodes.map(({ name }) => name).join(' ');
export const anyStream = ({ trial, random }: Scene): string =>
  random.pick([...trial.users.streams.keys()]);

/** Often a leader. */
export function one(
  scene: Scene,
  among: readonly SimJsNode[] = scene.trial.cluster.nodes,
): SimJsNode {
  const leader = copiesOf(scene.trial.cluster, anyStream(scene)).find(
    ({ stream }) => stream.leads,
  )?.node;
  return leader && among.includes(leader) && scene.random.chance(0.4)
    ? leader
    : scene.random.pick(among);
}

function someMortals(scene: Scene): readonly SimJsNode[] {
  const { random, mortals } = scene;
  if (random.chance(0.6)) return [one(scene, mortals)];
  return random.chance(0.5) ? mortals : mortals.filter(() => random.chance(0.5));
}

async function perhapsStart({ trial, random }: Scene, nodes: readonly SimJsNode[]): Promise<void> {
  if (random.chance(0.4)) return;
  const back = nodes.filter((node) => !trial.retired.has(node));
  trial.tell(`start ${namesOf(back)}`);
  for (const node of back) node.mendDisk();
  await Promise.all(back.map((node) => node.start()));
}

const ending =
  (how: 'kill' | 'powerCut' | 'stop'): Fault =>
  async (scene) => {
    const nodes = someMortals(scene);
    const spared = nodes.filter(
      (node) => how === 'powerCut' && scene.unpowered?.includes(node) === false,
    );
    scene.trial.tell(
      `${how} ${namesOf(nodes)}${spared.length > 0 ? `, but only kill ${namesOf(spared)}` : ''}`,
    );
    await Promise.all(nodes.map(async (node) => node[spared.includes(node) ? 'kill' : how]()));
    await perhapsStart(scene, nodes);
  };

/** Resolves when the next client is promised something, or none is for a while. */
export function nextPromise({ users, cluster }: Trial): Promise<void> {
  return cluster.time.drive(
    new Promise((resolve) => {
      users.onPromise = resolve;
      cluster.time.after(200, resolve);
    }),
  );
}

async function powerCutAtPromise(scene: Scene): Promise<void> {
  await nextPromise(scene.trial);
  await ending('powerCut')(scene);
}

async function rollingRestart({ trial, mortals }: Scene): Promise<void> {
  for (const node of mortals.filter(({ isUp }) => isUp)) {
    trial.tell(`restart ${node.name}`);
    await node.stop();
    node.mendDisk();
    await node.start();
    await trial.work(1);
  }
}

function pause(scene: Scene): void {
  const node = one(scene);
  if (!node.isUp) return;
  scene.trial.tell(`pause ${node.name}`);
  node.pause();
}

function partition(scene: Scene): void {
  const nodes = [...new Set([one(scene), one(scene)])];
  scene.trial.tell(`partition ${namesOf(nodes)}`);
  scene.trial.cluster.partition(...nodes);
}

function block(scene: Scene): void {
  const { trial, random } = scene;
  const from = one(scene);
  const to = random.pick(trial.cluster.others(from));
  trial.tell(`nothing passes from ${from.name} to ${to.name}`);
  trial.cluster.block(from, to);
}

function cut(scene: Scene): void {
  const node = one(scene);
  scene.trial.tell(`cut the routes of ${node.name}`);
  scene.trial.cluster.cut(node);
}

function slowDisk(scene: Scene): void {
  const { name, disk } = one(scene);
  disk.latencyMs = scene.random.pick([10, 150]);
  scene.trial.tell(`the disk of ${name} takes ${disk.latencyMs} ms`);
}

function failingDisk(scene: Scene): void {
  const { trial, random } = scene;
  const { name, disk } = one(scene);
  const operation = random.pick([
    'write',
    'write',
    'sync',
    'open',
    'rename',
    'syncDirectory',
  ] as const);
  const code = random.pick(['EIO', 'ENOSPC']);
  const times = random.pick([1, 3, Number.POSITIVE_INFINITY]);
  trial.tell(`${operation} fails on ${name} with ${code}, ${times} times`);
  disk.fail(operation, code, { times });
}

function jumpClock(scene: Scene): void {
  const node = one(scene);
  node.clockOffsetMs = scene.random.between(-20_000, 20_000);
  scene.trial.tell(`the clock of ${node.name} is ${node.clockOffsetMs} ms ahead`);
}

async function wipe(scene: Scene): Promise<void> {
  scene.trial.tell(`wipe ${scene.victim.name}`);
  await scene.victim.wipe();
  await perhapsStart(scene, [scene.victim]);
}

async function flip(scene: Scene): Promise<void> {
  const { trial, random, victim } = scene;
  const how = random.pick(['stop', 'kill'] as const);
  await victim[how]();
  const where = flipBit(
    victim,
    random.pick(Object.keys(damageable) as (keyof typeof damageable)[]),
  );
  trial.tell(`${how} ${victim.name}, flip ${where ?? 'nothing'}`);
  await perhapsStart(scene, [victim]);
}

export function administrate(
  { trial }: Scene,
  subject: string,
  body: object | '',
  shown = '',
  account = 'A',
): void {
  const [node] = trial.cluster.running;
  if (node === undefined) return;
  const client = trial.cluster.client(node, account);
  trial.tell(`${subject} ${shown}`);
  trial.meanwhile(client.tryApi(subject, body).then(() => client.close()));
}

function stepDown(scene: Scene): void {
  const { consumers } = scene.trial.users;
  const subject = scene.random.pick([
    'META.LEADER.STEPDOWN',
    `STREAM.LEADER.STEPDOWN.${anyStream(scene)}`,
    ...consumers.map(({ stream, name }) => `CONSUMER.LEADER.STEPDOWN.${stream.name}.${name}`),
  ]);
  administrate(scene, subject, '', '', subject.startsWith('META') ? 'SYS' : 'A');
}

function scale(scene: Scene): void {
  const name = anyStream(scene);
  const config = {
    ...scene.trial.users.streams.get(name),
    num_replicas: scene.random.pick(scene.sizes),
  };
  administrate(scene, `STREAM.UPDATE.${name}`, config, `to R${config.num_replicas}`);
}

function removePeer(scene: Scene): void {
  const peer = one(scene).name;
  administrate(scene, `STREAM.PEER.REMOVE.${anyStream(scene)}`, { peer }, peer);
}

async function switchDurability(scene: Scene): Promise<void> {
  const node = one(scene);
  const next = node.config.includes('durability: replicated') ? 'synced' : 'replicated';
  scene.trial.tell(`${node.name} gets durability ${next}`);
  node.config = node.config.replace(/durability: \w+/, `durability: ${next}`);
  if (node.isUp && !node.isPaused) await node.reload();
}

/** Beside the other families in a cluster with `durability: replicated`. */
export const durabilityFaults: readonly Fault[] = [
  powerCutAtPromise,
  powerCutAtPromise,
  switchDurability,
];

export const faults = {
  processes: [
    ending('kill'),
    ending('powerCut'),
    ending('stop'),
    powerCutAtPromise,
    rollingRestart,
  ],
  network: [pause, partition, partition, block, cut],
  disks: [slowDisk, failingDisk],
  clocks: [jumpClock],
  leaders: [stepDown, stepDown],
  members: [scale, scale, removePeer],
  damage: [wipe, flip, flip],
} as const satisfies Record<string, readonly Fault[]>;

export type FaultFamily = keyof typeof faults;
