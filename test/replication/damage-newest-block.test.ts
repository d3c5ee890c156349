import { test } from 'node:test';
import { playCell } from './damage-table.ts';

// Messages leave such streams from the middle too, so a gap is no sign of damage.
const streams = {
  'work queue': { retention: 'workqueue' },
  'interest stream': { retention: 'interest' },
  bucket: { max_msgs_per_subject: 1000, allow_msg_ttl: true },
};

for (const [name, stream] of Object.entries(streams)) {
  for (const damage of ['missing', 'truncated', 'older copy'] as const) {
    for (const end of ['stop', 'kill'] as const) {
      test(`the newest block of a ${name}, ${damage}, after a ${end}`, () =>
        playCell({ kind: 'block', damage, others: 'stale', end, seed: 1, stream, blockAt: -1 }));
    }
  }
}
