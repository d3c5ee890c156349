// The rows of order per key, strong reads and the dashboard. Each compares tnatsd with itself: `against` has the flags of the other arm.
import { row } from './jetstream-rows.mjs';

const compared = (name, title, load, flags, against, least, more) =>
  row(name, title, load, { size: 128, subjects: 1000, ...flags }, 0, {
    group: 'js-features',
    against,
    goals: [{ arm: 'tested', over: 'reference', least }],
    quickWork: { count: 500, warmup: 500 },
    smoke: false,
    ...more,
  });

const unordered = { flags: { order: false } };

export const featureRows = [
  compared(
    'js-order-workers',
    '64 workers, 10 ms each, against max_ack_pending 1',
    'js-workers',
    { order: true, requesters: 64 },
    { flags: { order: false, 'ack-pending': 1 }, share: 1 / 80 },
    50,
    { work: { count: 16_000, warmup: 6000 }, smoke: true },
  ),
  compared(
    'js-order',
    'fetch by 500, 1,000 keys, against no order',
    'js-keyed',
    { order: true },
    unordered,
    0.7,
    {
      work: { count: 300_000, warmup: 100_000 },
    },
  ),
  compared(
    'js-r3-order',
    'R3, fetch by 500, 1,000 keys, against no order',
    'js-keyed',
    { order: true, replicas: 3 },
    unordered,
    0.7,
    { work: { count: 150_000, warmup: 50_000 } },
  ),
  // The same rate, within what two runs differ by.
  compared(
    'js-order-held',
    '100,000 held messages, against 10,000',
    'js-held',
    { order: true, subjects: 200, 'look-ahead': 100_000 },
    { flags: { 'look-ahead': 10_000 } },
    0.95,
    { work: { count: 300_000, warmup: 100_000 }, quickWork: { count: 500, warmup: 50_000 } },
  ),
  compared(
    'js-r3-kv-get-strong',
    'R3, strong KV get, 20 at a time, against plain',
    'js-kv-get',
    { strong: true, replicas: 3, requesters: 20 },
    { flags: { strong: false } },
    0.5,
    { work: { count: 80_000, warmup: 60_000 } },
  ),
  compared(
    'js-r3-dashboard',
    'R3, fetch by 500, a dashboard that nobody opens, against none',
    'js-keyed',
    { order: false, replicas: 3 },
    { flags: {} },
    0.95,
    {
      config: 'http: "127.0.0.1:-1"\ndashboard_login: true\nmonitor_cluster: true\n',
      work: { count: 300_000, warmup: 100_000 },
    },
  ),
];
