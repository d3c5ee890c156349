import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { MemoryCommitter } from '../test-support/memory-committer.ts';
import { testStreamStore } from '../test-support/stream-store-contract.ts';
import { openMemoryStore } from './memory-store.ts';

testStreamStore({
  name: 'memory store',
  sizeOf: (subject, header, payload) => subject.length + header.length + payload.length + 16,
  async open(config, listener, seed) {
    const time = new SimTime(new SimRandom(seed), new SimTrace());
    const inPieces = seed % 2 === 0;
    if (inPieces) workTurns(time).share = 3;
    const committer = new MemoryCommitter(time);
    const store = await openMemoryStore(
      { committer, clock: time, scheduler: time },
      config,
      listener,
    );
    return {
      store,
      inPieces,
      until: (promise) => time.runUntil(promise),
      failNext() {
        committer.failNext = new Error('the disk is full');
      },
    };
  },
});
