// Data that makes the next start expensive.
import { createHash, randomBytes } from 'node:crypto';
import { jetstream } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { check } from '../client.mjs';

const dayNs = 86_400e9;

export const ids = {
  name: 'ids',
  async run(trial) {
    const total = trial.scaled(1_000_000, 2);
    const make = (n) => ['s', 'x', { 'Nats-Msg-Id': `order-${String(n).padStart(16, '0')}` }];
    await trial.start();
    await trial.client.addStream({ name: 'S', subjects: ['s'], duplicate_window: dayNs });
    await trial.step(`fill with ${total} message ids`, async () => {
      await trial.client.fill(total, make);
      await trial.client.checkHolds('S', total);
    });
    // A server may read the ids only when it needs them, so the step publishes duplicates.
    await trial.startAfterStop(async () => {
      for (const n of [0, total / 2, total - 1]) {
        const ack = await trial.client.request(...make(n));
        check(`message ${n} is a duplicate`, ack.duplicate, true);
        check('the sequence of its original', ack.seq, n + 1);
      }
      await trial.client.checkHolds('S', total);
    });
  },
};

const pieceBytes = 100_000;
const stores = ({ nats, patienceMs }) => new Objm(jetstream(nats, { timeout: patienceMs }));

/** Random bytes, which also go into `hash`. */
function randomStream(bytes, hash) {
  let left = bytes;
  return new ReadableStream({
    pull(controller) {
      if (left === 0) return controller.close();
      const piece = randomBytes(pieceBytes);
      left -= pieceBytes;
      hash.update(piece);
      controller.enqueue(piece);
    },
  });
}

export const object = {
  name: 'object',
  async run(trial) {
    const bytes = trial.scaled(200e6, pieceBytes);
    const [written, read] = [createHash('sha256'), createHash('sha256')];
    let chunks;
    await trial.start();
    let store = await stores(trial.client).create('O');
    await trial.step(`put ${bytes / 1e6} MB`, async () => {
      const info = await store.put({ name: 'large' }, randomStream(bytes, written));
      chunks = info.chunks;
      await trial.client.checkHolds('OBJ_O', chunks + 1);
    });
    await trial.startAfterKill(async () => {
      store = await stores(trial.client).open('O');
      check('the size', (await store.info('large'))?.size, bytes);
      await trial.client.checkHolds('OBJ_O', chunks + 1);
    });
    for await (const piece of (await store.get('large')).data) read.update(piece);
    check('the digest', read.digest('hex'), written.digest('hex'));
  },
};
