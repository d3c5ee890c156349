import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { playCell } from './damage-table.ts';

// Messages leave such streams from the middle too, so a gap is no sign of damage.
const streams = {
  'work queue': { retention: 'workqueue' },
  'interest stream': { retention: 'interest' },
  bucket: { max_msgs_per_subject: 1000, allow_msg_ttl: true },
};

const rows = Object.entries(streams).flatMap(([name, stream]) =>
  (['missing', 'truncated', 'older copy'] as const).flatMap((damage) =>
    (['stop', 'kill'] as const).map((end) => ({
      name,
      stream,
      damage,
      end,
      title: `the newest block of a ${name}, ${damage}, after a ${end}`,
    })),
  ),
);

for (const { title, stream, damage, end } of sample(rows, {
  oneIn: 6,
  nameOf: (row) => row.title,
  areasOf: (row) => [row.name, row.damage, row.end],
})) {
  test(title, () =>
    playCell({ kind: 'block', damage, others: 'stale', end, seed: 1, stream, blockAt: -1 }),
  );
}
