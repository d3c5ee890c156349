/** Random clusters with offloaded streams find nothing, and do find a loss once a safeguard of offloading is taken out. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { openCopy } from '../../../src/store/file/block-copy.ts';
import { WholeReads } from '../../../src/store/file/whole-reads.ts';
import { BlockMoves } from '../../../src/store/offload/block-moves.ts';
import { toStubs } from '../../../src/store/offload/conversions.ts';
import { copyMessages } from '../../../src/store/offload/copy-messages.ts';
import { MissingObjects } from '../../../src/store/offload/missing-objects.ts';
import { Uploads } from '../../../src/store/offload/uploads.ts';
import { LocalJobs } from '../../../src/store/offload/worker/local-jobs.ts';
import { OffloadedReadError } from '../../../src/store/stream-store.ts';
import { s3Error } from '../../offload/loopback.ts';
import { isBookkeeping, isListing } from '../../offload/sim-s3.ts';
import { spoiling, unreliable } from './offloading.ts';
import { simulateOffload } from './replication-simulation.ts';
import { assertNoticed, type Sabotage } from './sabotages.ts';
import { script } from './scripts.ts';

test('random clusters keep their promises with offloaded streams and a bucket that misbehaves', async () => {
  const runs = await eachSeed(sampleCount(3, 21), simulateOffload);
  for (const { problems, story, tail } of runs)
    assert.ok(problems.length === 0, [...problems, ...story, ...tail].join('\n'));
  assert.ok(
    runs.some(({ offloadedBytes }) => offloadedBytes > 0),
    'something was offloaded',
  );
});

const setup = { offloadSizes: { blockBytes: 700, objectBytes: 500, objectCacheBytes: 20_000 } };

const withLyingBucket = script(setup, async (trial) => {
  const { cluster, users, bucket } = trial;
  const [spoil, misbehave] = [spoiling(trial, users.random), unreliable(trial, users.random, 0.2)];
  bucket!.service = (request, pass) => {
    const isUpload = request.method === 'PUT' && !isBookkeeping(request.url);
    return (isUpload && users.random.chance(0.5) ? spoil : misbehave)(request, pass);
  };
  for (let i = 0; i < 6; i++) {
    await trial.work(4);
    await cluster.sleep(4000);
  }
});

/** It returns by a snapshot. From the log it would get whole messages, and upload what it has deleted. */
const withReplicaBehind = script({ ...setup, snapshotEntries: 3 }, async (trial) => {
  const { cluster } = trial;
  await trial.work(4);
  const [behind] = cluster.others(await cluster.leaderOf('LOG'));
  cluster.partition(behind!);
  cluster.cut(behind!);
  for (let i = 0; i < 4; i++) {
    await trial.work(6);
    await cluster.sleep(6000);
  }
});

/** The consumer does not keep up, so it reads stubs. */
const withLateReader = script(setup, async (trial) => {
  const { cluster, users, bucket } = trial;
  const [consumer] = users.consumers;
  for (let i = 0; i < 40; i++) await users.publish(consumer!.stream);
  await cluster.sleep(8000);
  bucket!.service = (request, pass) =>
    request.method === 'GET' && !isListing(request) ? s3Error(404, 'NoSuchKey') : pass();
  for (let i = 0; i < 20; i++) {
    if (i === 5) bucket!.service = unreliable(trial, users.random, 0.7);
    await users.consume(consumer!, 5, 0);
    await cluster.sleep(1000);
  }
});

const sabotages: readonly Sabotage[] = [
  {
    checker: 'offload',
    when: 'neither an upload nor a block is compared with the bucket',
    spoil(patches) {
      patches.around(LocalJobs, 'put', async (jobs, _, key, body, signal) => {
        await jobs['host'].bucket.put(key, body, signal);
        return true;
      });
      patches.around(Uploads, 'checkListed', async () => {});
      patches.around(BlockMoves, 'offload', async (moves, _, block) => {
        const { store } = moves['context'];
        const range = { first: block.firstSequence, last: block.lastSequence };
        const copies = await copyMessages(moves['context'], range);
        const { version } = block;
        const own = await store.copyRecords(block);
        if (own === undefined) return false;
        const chunks = await toStubs(
          await openCopy(own, store.turns),
          copies.values(),
          store.turns,
        );
        return moves['makeStubs'](block, { version, chunks });
      });
    },
    play: withLyingBucket,
  },
  {
    checker: 'offload',
    when: 'a replica that is behind sweeps',
    spoil: (patches) =>
      patches.around(MissingObjects, 'search', async (missing) => {
        const { objects, store, host, owner } = missing['context'];
        if (owner.role === 'leader') return;
        for (const { key, first } of objects.all)
          if (store.nextLive(first) === 0) await host.bucket.delete(key);
      }),
    play: withReplicaBehind,
  },
  {
    checker: 'consumers',
    when: 'a 404 is taken for a deleted message',
    spoil(patches) {
      const gone = new WeakMap<WholeReads, number>();
      patches.around(WholeReads, 'fetchAfter', (reads, fetch) =>
        fetch().catch((error: unknown) => {
          if (!(error instanceof OffloadedReadError) || !/is missing/.test(error.message))
            throw error;
          gone.set(reads, error.sequence);
        }),
      );
      patches.around(WholeReads, 'readNext', (reads, read, from, filters, into) => {
        const isGone = gone.get(reads) === from && gone.delete(reads);
        if (!isGone) return read();
        // The messages behind it are missing too.
        let next = from + 1;
        while (read(next, filters, into) === 'cold' && next < from + 40) next++;
        return read(next, filters, into);
      });
    },
    play: withLateReader,
  },
];

for (const sabotage of sabotages) {
  test(`it is noticed when ${sabotage.when}`, async (t) => {
    assert.deepEqual((await sabotage.play(1)).problems, []);
    await assertNoticed(t, sabotage);
  });
}
