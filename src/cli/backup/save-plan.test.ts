import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../../base/foreign-json.ts';
import { planSaves } from './save-plan.ts';

const [here, there] = [{}, {}];
const queue = { retention: 'workqueue' };
const letters = { subjects: ['_DLQ.>'] };
const from = (...names: string[]): Json => ({ sources: names.map((name) => ({ name })) });

/** Each group has its streams in their order, and then its handovers. A name in lower case is in another account. */
const cases: [string, Record<string, Json>, string[]][] = [
  ['streams without links are apart', { A: {}, B: {} }, ['A', 'B']],
  ['a mirror comes before a stream with limits', { A: {}, B: { mirror: { name: 'A' } } }, ['B A']],
  ['a queue comes before its copy', { A: from('B'), B: queue }, ['B A B>A']],
  [
    'a queue of an older server hands nothing over',
    { A: { ...queue, metadata: {} }, B: from('A') },
    ['B A'],
  ],
  ['dead letters come after their consumers', { D: letters, S: {} }, ['S D']],
  ['a target for other streams is apart', { D: { subjects: ['_DLQ.T.>'] }, S: {} }, ['D', 'S']],
  [
    'a handover gives way to dead letters that come back',
    { D: { ...queue, ...letters }, S: from('D') },
    ['S D D>S'],
  ],
  [
    'a ring keeps both handovers',
    { A: { ...queue, ...from('B') }, B: { ...queue, ...from('A') } },
    ['B A B>A A>B'],
  ],
  ['another account has its own origin', { a: queue, B: from('A') }, ['A', 'B']],
  [
    'an external origin may be in another account',
    { a: queue, B: { sources: [{ name: 'A', external: { api: 'x' } }] } },
    ['A B A>B'],
  ],
];

for (const [name, configs, expected] of cases) {
  test(name, () => {
    const items = Object.entries(configs).map(([key, config]) => ({
      stream: key.toUpperCase(),
      login: key === key.toUpperCase() ? here : there,
      hasConsumers: true,
      config: { retention: 'limits', metadata: { '_nats.level': '5' }, ...config },
    }));
    const texts = planSaves(items).map(({ streams, handovers }) =>
      [
        ...streams.map(({ stream }) => stream),
        ...handovers.map(({ origin, copies }) => `${origin.stream}>${copies[0]?.stream}`),
      ].join(' '),
    );
    assert.deepEqual(texts, expected);
  });
}
