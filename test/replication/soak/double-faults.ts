/** One server has a damaged disk, a wrong clock or a broken link, while a second one is down for maintenance. */
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { type Damage, damages, type FileKind, fileKinds } from '../../sim/replication/damage.ts';
import type { ProcessJsCluster, ProcessJsNode } from '../harness/process-js-cluster.ts';
import type { Partitions } from './partitions.ts';

/** Far more than the `max_age` of the soak's streams, in both directions. */
const clockJumpMs = 20 * 3_600_000;

/** tnatsd reads the wall clock through `Date.now`. */
const clockPreload = `
const { readFileSync } = require('node:fs');
const { now } = Date;
let aheadMs;
const look = () => (aheadMs = Number(readFileSync(__filename + '.ahead', 'utf8')));
look();
setInterval(look, 100).unref();
Date.now = () => now() + aheadMs;
`;

const preloadOf = ({ storeDir }: ProcessJsNode): string => `${storeDir}-clock.cjs`;

function setClock(node: ProcessJsNode, aheadMs: number): void {
  const path = `${preloadOf(node)}.ahead`;
  writeFileSync(`${path}.new`, String(aheadMs));
  renameSync(`${path}.new`, path);
}

function filesOfKind({ storeDir }: ProcessJsNode, kind: FileKind): string[] {
  const folder = join(storeDir, 'jetstream');
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => fileKinds[kind].test(path));
}

/** Of a server that runs, and so removes files meanwhile. */
function copyFiles(node: ProcessJsNode, kind: FileKind): Map<string, Buffer> {
  for (;;) {
    try {
      return new Map(filesOfKind(node, kind).map((path) => [path, readFileSync(path)]));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}

export class DoubleFaults {
  /** Servers whose files were damaged in this round. They may find that they differ from the others. */
  readonly damaged = new Set<ProcessJsNode>();
  private readonly cluster: ProcessJsCluster;
  private readonly partitions: Partitions;
  private readonly random: SimRandom;
  private readonly say: (line: string) => void;

  /** Before the servers start. */
  constructor(
    cluster: ProcessJsCluster,
    partitions: Partitions,
    random: SimRandom,
    say: (line: string) => void,
  ) {
    this.cluster = cluster;
    this.partitions = partitions;
    this.random = random;
    this.say = say;
    for (const node of cluster.nodes) {
      writeFileSync(preloadOf(node), clockPreload);
      setClock(node, 0);
      node.under = [...node.under, 'env', `NODE_OPTIONS=--require=${preloadOf(node)}`];
    }
  }

  /** All servers are healthy before. The caller heals the network and starts what is down. */
  async play(): Promise<void> {
    const { cluster, random, say } = this;
    const victim = random.pick(cluster.nodes);
    const absent = random.pick(cluster.others(victim));
    const witness = random.pick(cluster.others(victim, absent));
    const kind = random.pick(Object.keys(fileKinds) as FileKind[]);
    const older = copyFiles(victim, kind);
    say(`stop ${absent.name} for maintenance`);
    await absent.stop();
    await cluster.sleep(random.pick([2000, 8000]));
    const fault = random.pick(['disk', 'disk', 'disk', 'clock', 'link'] as const);
    if (fault === 'disk') await this.damageStore(victim, kind, older);
    else if (fault === 'clock') await this.jumpClock(victim);
    else {
      const [from, to] = random.chance(0.5) ? [victim, witness] : [witness, victim];
      say(`nothing passes from ${from.name} to ${to.name}`);
      this.partitions.block(from, to);
    }
    // The worst order: the two servers that know least meet first.
    if (random.chance(0.5)) {
      say(`kill -9 ${witness.name}, start ${absent.name}`);
      await witness.kill();
      await absent.start();
    }
    if (!victim.isUp) await victim.start();
    await cluster.sleep(random.pick([3000, 15_000]));
    setClock(victim, 0);
  }

  private async jumpClock(victim: ProcessJsNode): Promise<void> {
    const { random } = this;
    const aheadMs = random.pick([clockJumpMs, -clockJumpMs]);
    const restarts = random.chance(0.5);
    if (restarts) await victim.kill();
    setClock(victim, aheadMs);
    this.say(
      `${restarts ? 'kill -9, and ' : ''}the clock of ${victim.name} is ${aheadMs} ms ahead`,
    );
  }

  private async damageStore(
    victim: ProcessJsNode,
    kind: FileKind,
    older: ReadonlyMap<string, Buffer>,
  ): Promise<void> {
    const { random } = this;
    // A clean shutdown leaves no journal.
    const how = kind === 'journal' ? 'kill' : random.pick(['stop', 'kill'] as const);
    await victim[how]();
    const paths = filesOfKind(victim, kind);
    const path = paths.length > 0 ? random.pick(paths) : undefined;
    const damage = random.pick(damages);
    this.say(`${how} ${victim.name}; ${damage}: ${path ?? `it has no ${kind}`}`);
    if (path === undefined) return;
    this.damaged.add(victim);
    const bytes = this.damagedContent(readFileSync(path), damage, older.get(path));
    if (bytes === undefined) rmSync(path);
    else writeFileSync(path, bytes);
  }

  /** Undefined: the file is missing. */
  private damagedContent(bytes: Buffer, damage: Damage, older?: Buffer): Buffer | undefined {
    const { random } = this;
    // Segments of the journal are padded with zeros, where damage does no harm.
    const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
    if (damage === 'missing') return undefined;
    if (damage === 'older copy') return older;
    if (damage === 'emptied' || usedBytes === 0) return Buffer.alloc(0);
    if (damage === 'truncated') return bytes.subarray(0, random.below(usedBytes));
    bytes[random.below(usedBytes)]! ^= 1 << random.below(8);
    return bytes;
  }
}
