/**
 * Plays a change again and again, and each time a fault begins one disk operation later. A run without faults shows what the
 * account looks like before and after the change. The rules are:
 *
 * - A change that is confirmed has its full effect, and so has one that the server makes by itself.
 * - Any other change has its full effect or none. If it has none, asking again works.
 * - Another restart changes nothing.
 */
import assert from 'node:assert/strict';
import { type ApiReply, ApiWorld } from '../../../src/jetstream/test-support/api-world.ts';
import { diskError } from '../../../src/platform/sim/sim-disk.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';
import { pictureOf } from './picture.ts';

export interface Change {
  prepare(world: ApiWorld): Promise<unknown>;
  /** Without a request, this waits until the server has made the change by itself. */
  make(world: ApiWorld): Promise<unknown>;
  /** A timer makes the change, so it has to happen whatever the fault is. */
  readonly isTimed?: true;
  /** After which faults an unconfirmed change may be left half done. */
  readonly mayBePartial?: 'after an error' | 'always';
}

export const errorOf = (response: unknown) => (response as ApiReply | undefined)?.error;

export interface Fault {
  /** How many operations fail. With 0, the server ends at the step. Otherwise it ends after its response. */
  readonly failures: number;
  end(world: ApiWorld): Promise<void>;
}

async function stop(world: ApiWorld): Promise<void> {
  await world.js.close().catch(() => {});
  await world.start();
}

const all = Number.POSITIVE_INFINITY;

export const faults: Record<string, Fault> = {
  'one operation fails': { failures: 1, end: async () => {} },
  'one operation fails, and then the power': { failures: 1, end: (world) => world.crash() },
  'the disk fails for a while': { failures: all, end: async () => {} },
  'the disk fails, and then the power': { failures: all, end: (world) => world.crash() },
  'the disk fails, and then the server is stopped': { failures: all, end: stop },
  'the power fails': { failures: 0, end: (world) => world.crash() },
  'the server is killed': { failures: 0, end: (world) => world.start() },
  'the server is stopped': { failures: 0, end: stop },
};

/** Where the prepared state is when the change begins. */
export const beginnings: Record<string, (world: ApiWorld) => Promise<void>> = {
  'in the journal': async () => {},
  'in the files': (world) => world.restart(),
};

export interface Play {
  readonly change: Change;
  readonly fault: Fault;
  readonly begin: (world: ApiWorld) => Promise<void>;
}

/** With these, a dozen messages fill several blocks, and their removal takes several commits. */
const sizes = { removalsPerPiece: 3, expiriesPerCall: 3, blockBytes: 700, indexedBytesMin: 1 };
const responseWaitMs = 2500;
/** Everything that has failed is tried again within this time. */
const settleMs = 35_000;

/** A clean stop leaves no journal that could remember this. */
const leftToOperator = /CONSUMER\.DELETE\.S\.JS_.*was stopped.*delete the consumer there/;

function inWorld<T>(play: Play, seed: number, work: (world: ApiWorld) => Promise<T>): Promise<T> {
  const world = new ApiWorld(seed);
  world.segmentBytes = 16 << 10;
  world.platform.time.settleByTurns();
  world.platform.disk.shortWrites = 0;
  return world.run(async () => {
    await play.change.prepare(world);
    await world.sleep(500);
    await play.begin(world);
    await world.sleep(500);
    return work(world);
  });
}

/** `at` is the operation at which the fault began. It is undefined if the change had ended before that step. */
async function interrupt(world: ApiWorld, { change, fault }: Play, step: number) {
  const { disk } = world.platform;
  let at: string | undefined;
  let isConfirmed = change.isTimed === true;
  await new Promise<void>((resolve) => {
    let count = 0;
    disk.check = (operation, path) => {
      if (count++ < step) return;
      at ??= `${operation} ${path}`;
      if (fault.failures === 0) resolve();
      else if (count - step <= fault.failures) throw diskError('EIO', operation, path);
    };
    const onResponse = (response: unknown): void => {
      isConfirmed ||= errorOf(response) === undefined;
      resolve();
    };
    change.make(world).then(onResponse, () => {});
    void world.sleep(responseWaitMs).then(resolve);
  });
  disk.check = () => {};
  await fault.end(world);
  await world.sleep(settleMs);
  return { at, isConfirmed };
}

async function pictureAfter(world: ApiWorld, change: Change): Promise<string> {
  assert.equal(errorOf(await change.make(world)), undefined);
  await world.sleep(settleMs);
  return pictureOf(world);
}

function assertSame(found: string, expected: string, when: string): void {
  assert.ok(found === expected, `${when}\n     found: ${found}\n  expected: ${expected}`);
}

export function playEachStep(play: Play, seed: number): Promise<void> {
  const { change, fault } = play;
  const { mayBePartial } = change;
  const isWhole = mayBePartial === undefined || (mayBePartial !== 'always' && fault.failures === 0);
  return withSizes(sizes, async () => {
    const [before, after] = await inWorld(play, seed, async (world) => {
      return [await pictureOf(world), await pictureAfter(world, change)] as const;
    });
    assert.notEqual(after, before);
    for (let step = 0, isReached = true; isReached; step++) {
      isReached = await inWorld(play, seed + step, async (world) => {
        const { at, isConfirmed } = await interrupt(world, play, step);
        const when = `step ${step} (${at ?? 'after the response'})`;
        if (fault.end === stop && world.warnings.some((text) => leftToOperator.test(text)))
          return at !== undefined;
        const found = await pictureOf(world);
        if (isConfirmed) assertSame(found, after, `${when}: confirmed`);
        else if (found !== after) {
          if (isWhole) assertSame(found, before, `${when}: half done`);
          assertSame(await pictureAfter(world, change), after, `${when}: asked again`);
        }
        await world.restart();
        assert.ok(!world.js.committer.afterCrash, `${when}: a clean stop has left the journal`);
        await world.sleep(1000);
        assertSame(await pictureOf(world), after, `${when}: after another restart`);
        return at !== undefined;
      });
    }
  });
}
