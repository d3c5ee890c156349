import { simPlatform } from '../../platform/sim/sim.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { StoreConfig } from '../stream-store.ts';
import { benchOn } from '../test-support/store-testing.ts';
import { type StoreRig, testStreamStore } from '../test-support/stream-store-contract.ts';
import { type FileStreamStore, openFileStore } from './file-store.ts';
import { recordSize } from './record.ts';

/** Background work is done when the test says so: what it writes anew has to be loaded again. */
const noTimers = { after: () => ({ clear: () => {} }), every: () => ({ clear: () => {} }) };

/** What is otherwise done in pieces when there is a lot. */
const smallShare = 3;

/** With blocks so small that everything happens. */
const aes = { key: 'secret', cipher: 'aes', account: '$G' } as const;
for (const [name, blockBytesMax, encryption] of [
  ['file store', 8 << 20, undefined],
  ['file store of small blocks', 700, undefined],
  ['encrypted file store', 900, aes],
  ['file store encrypted with chacha', 3000, { ...aes, cipher: 'chacha' }],
] as const) {
  testStreamStore({
    name,
    runs: 12,
    sizeOf: (subject, header, payload) => recordSize(subject.length, header.length, payload.length),
    async open(first, listener, seed): Promise<StoreRig> {
      const platform = simPlatform(seed, { buffer: Buffer.alloc(64) } as never);
      const inPieces = seed % 2 === 0;
      if (inPieces) workTurns(platform.scheduler).share = smallShare;
      let ns = 1_800_000_000_000_000_000n;
      const clock = {
        nowNs: () => ns,
        nowMs: () => Number(ns / 1000n) / 1000,
        monotonicMs: () => platform.clock.monotonicMs(),
      };
      let config: StoreConfig = first;
      const bench = benchOn(platform, { blockBytesMax, clock, encryption, timers: noTimers });
      const until = <T>(promise: Promise<T>) => platform.time.runUntil(promise);
      const open = async (): Promise<FileStreamStore> => {
        const store = await until(openFileStore(bench.parts, config, listener));
        const update = store.updateConfig.bind(store);
        store.updateConfig = async (next) => {
          await update(next);
          config = next;
        };
        const expire = store.expire.bind(store);
        store.expire = (hi, lo) => {
          ns = (BigInt(hi) << 32n) | BigInt(lo);
          return expire(hi, lo);
        };
        return store;
      };
      const rig: StoreRig = {
        store: await open(),
        inPieces,
        until,
        failNext() {
          bench.committer.fail = new Error('the disk is full');
        },
        async reopen(crash) {
          await until((rig.store as FileStreamStore).maintain());
          // A start removes what has aged by the clock, which the model does not.
          if (!crash || config.maxAgeNs > 0n) await until(rig.store.close());
          // The old store must have ended what it removes in the background.
          else await until(new Promise<void>((done) => platform.timers.after(1000, done)));
          rig.store = await open();
          // Limits on what is cold are enforced a moment later than the model does it.
          const { firstSequence, lastSequence } = rig.store.state();
          for (let at = firstSequence; at <= lastSequence; at++) await until(rig.store.warm(at));
        },
      };
      return rig;
    },
  });
}
