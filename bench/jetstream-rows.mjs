// The rows of JetStream. What they compare: nats-server as it comes, which acknowledges before anything is
// on disk; tnatsd as it comes, which acknowledges what is on disk; tnatsd with nats-server's interval; and
// where it matters nats-server that syncs each message, and what the disk allows that is synced once per
// round trip. Every server is started on an empty store on a real file system.

const storeConfig =
  (sync = '') =>
  ({ store }) =>
    `jetstream { store_dir: ${JSON.stringify(store)}, max_mem: 1GB, max_file: 60GB${sync} }\n`;

/** What the arms of these rows are: from an arm of the run, its configuration and share of the work. */
const variants = {
  reference: { of: 'reference', label: (own) => own, config: storeConfig() },
  tested: { of: 'tested', label: (own) => `${own} durable`, config: storeConfig() },
  replicated: {
    of: 'tested',
    label: (own) => `${own} durability replicated`,
    config: storeConfig(', durability: replicated'),
  },
  interval: {
    of: 'tested',
    label: (own) => `${own} sync_interval 2m`,
    config: storeConfig(', sync_interval: "2m"'),
  },
  always: {
    of: 'reference',
    label: (own) => `${own} sync_interval always`,
    config: storeConfig(', sync_interval: always'),
    // It is so slow that the others' work would take it a minute.
    share: 1 / 40,
  },
  floor: { of: 'floor', label: (own) => own },
};

/** The arms of a row of JetStream, out of those of the run. */
export function jetStreamArms(row, arms) {
  const known = Object.fromEntries(arms.map((arm) => [arm.id, arm]));
  if (row.against) return ownArms(row, known.tested);
  known.floor = { label: 'one fdatasync per round trip', floor: true };
  // In a cluster `sync_interval` has no effect on tnatsd.
  const third = row.flags.replicas ? 'always' : 'interval';
  const more = row.storesNothing || row.isPair ? [] : [third, ...(row.more ?? [])];
  const made = ['reference', 'tested', ...more].map((id) => {
    const isReplicated = id === 'tested' && known.tested.isReplicated && row.flags.replicas;
    const { of, label, config, share = 1 } = variants[isReplicated ? 'replicated' : id];
    return {
      ...known[of],
      id,
      label: label(known[of].label),
      config,
      share: row.shares?.[id] ?? share,
    };
  });
  // Further servers that were named, durable like the first.
  const others = arms.filter((arm) => /^tested\d/.test(arm.id));
  return [...made, ...others.map((arm) => ({ ...arm, config: storeConfig() }))];
}

/** A row of what nats-server does not have compares tnatsd with itself, under other flags or without its `config`. */
function ownArms({ against: { flags, share = 1 }, config = '' }, tested) {
  const label = `${tested.label} to compare`;
  return [
    { ...tested, config: storeConfig(), id: 'reference', label, flags, share },
    { ...tested, config: (place) => storeConfig()(place) + config },
  ];
}

/** At least so many times what the other arm does, in the same rounds. */
const goal = (arm, over, least) => ({ arm, over, least });
const asFast = [goal('tested', 'reference', 1), goal('interval', 'reference', 1)];

export const row = (name, title, load, flags, guess, more = {}) => ({
  name,
  group: 'jetstream',
  title,
  load,
  flags,
  guess,
  jetstream: true,
  // A stored message runs through much code, which V8 compiles during the first seconds.
  longer: 3,
  fresh: true,
  metric: 'rate',
  unit: 'perSecond',
  goals: asFast,
  ...more,
});

const sizes = [
  ['128', 128, 60_000],
  ['1k', 1024, 40_000],
  ['16k', 16_384, 6_000],
];

const asynchronous = [1, 4].flatMap((publishers) =>
  sizes.map(([text, size, guess]) =>
    row(
      `js-async${publishers}-${text}`,
      `async, ${publishers} publisher${publishers > 1 ? 's' : ''}, ${size} B, 500 under way each`,
      'js-async',
      { publishers, size },
      guess,
      publishers === 4
        ? { more: ['always'], goals: [...asFast, goal('tested', 'always', 20)] }
        : {},
    ),
  ),
);

const small = { size: 128 };
const read = { size: 128, stored: 100_000 };
const readQuick = { stored: 2_000 };

export const jetStreamRows = [
  row('js-sync', 'one publisher awaits each acknowledgement, 128 B', 'js-sync', small, 2_000, {
    more: ['floor'],
    goals: [goal('tested', 'floor', 0.8), goal('interval', 'reference', 1)],
  }),
  ...asynchronous,
  row('js-fast', 'fast batch, 128 B', 'js-fast', { size: 128, batch: 500 }, 60_000),
  row('js-atomic', 'atomic batches of 100, 128 B', 'js-atomic', { size: 128, batch: 100 }, 20_000),
  row('js-ordered', 'ordered consumer, 128 B', 'js-ordered', read, 60_000, { quick: readQuick }),
  row('js-consume', 'pull consumer, consume, 128 B', 'js-consume', read, 60_000, {
    quick: readQuick,
  }),
  row('js-fetch', 'pull consumer, fetch of 500, 128 B', 'js-fetch', read, 60_000, {
    quick: readQuick,
  }),
  row('js-push', 'push consumer, flow control, 128 B', 'js-push', read, 60_000, {
    quick: readQuick,
  }),
  row('js-work', 'work queue, each acknowledged, 128 B', 'js-work', small, 20_000),
  row(
    'js-kv-put',
    'KV put, 20 at a time, 128 B',
    'js-kv-put',
    { size: 128, subjects: 1000, requesters: 20 },
    10_000,
  ),
  row(
    'js-kv-get',
    'KV get, 20 at a time, 128 B',
    'js-kv-get',
    { size: 128, subjects: 1000, requesters: 20 },
    10_000,
  ),
  row(
    'js-direct',
    'direct get by sequence, 20 at a time',
    'js-direct',
    { size: 128, stored: 100_000, requesters: 20 },
    10_000,
    { quick: readQuick },
  ),
  row(
    'js-purge',
    'purge, 50 of 100 subjects, then all',
    'js-purge',
    { size: 128, subjects: 100 },
    // So many are there to be purged: what takes a second to purge would take minutes to publish.
    0,
    { work: { count: 100_000 }, quickWork: { count: 2_000 } },
  ),
  row(
    'js-subjects',
    'stream with 1,000,000 subjects, async updates',
    'js-subjects',
    { size: 128, subjects: 1_000_000, publishers: 4 },
    0,
    {
      work: { count: 60_000, warmup: 10_000 },
      quickWork: { count: 1_000, warmup: 100 },
      quick: { subjects: 2_000 },
      rounds: 3,
    },
  ),
  row(
    'js-streams100',
    '100 active streams, async, 4 publishers',
    'js-async',
    { size: 128, publishers: 4, streams: 100 },
    40_000,
    { quick: { streams: 10 } },
  ),
  row(
    'js-streams1000',
    '1,000 active streams, async, 4 publishers',
    'js-async',
    { size: 128, publishers: 4, streams: 1000 },
    40_000,
    { quick: { streams: 20 } },
  ),
  row(
    'js-consumers',
    '1,000 consumers of a stream, filtered',
    'js-consumers',
    { size: 128, consumers: 1000 },
    0,
    {
      work: { count: 4_000, warmup: 1_000 },
      quickWork: { count: 1_000, warmup: 100 },
      quick: { consumers: 20 },
    },
  ),
];

/** Three servers. The client's own leads the stream; CPU time per message is that of all three. */
const replicated = (name, title, load, flags, guess, more = {}) =>
  row(`js-r3-${name}`, `R3, ${title}`, load, { ...small, replicas: 3, ...flags }, guess, {
    group: 'js-r3',
    goals: [goal('tested', 'reference', 1)],
    // A cluster of nats-servers syncs many messages at once.
    shares: { always: 1 / 2 },
    smoke: false,
    ...more,
  });

const idle = (name, title, metric, unit) =>
  replicated(
    name,
    `1,000 idle streams, ${title}`,
    'js-idle',
    { streams: 1000, requesters: 8, seconds: 10 },
    0,
    {
      metric,
      unit,
      lower: true,
      rounds: 1,
      quick: { streams: 10, seconds: 0.2 },
      goals: [goal('tested', 'reference', 1)],
    },
  );

/** What is measured is a time, of tnatsd and of nats-server as it comes. */
const timed = { unit: 'milliseconds', lower: true, isPair: true, timeoutMs: 900_000 };

const healing = (name, title, flags, count, more = {}) =>
  replicated(name, title, 'healing', flags, 0, {
    ...timed,
    group: 'js-heal',
    metric: 'healed_ms',
    rounds: 3,
    work: { count },
    quickWork: { count: 500 },
    goals: [goal('tested', 'reference', 0.8)],
    ...more,
  });

/** So many times nats-server as it comes, and with `sync_interval: always`. */
const ahead = (ofDefault, ofAlways) => [
  goal('tested', 'reference', ofDefault),
  goal('tested', 'always', ofAlways),
];

const tasks = [
  ['stream', 'a stream is made', 1, 40],
  ['durable', 'a durable is made', 1, 40],
  ['watcher', 'a watcher (R1, memory) is made and deleted, 20 at once', 20, 1000],
  ['again', 'a durable is made again, unchanged, 20 at once', 20, 3000],
  ['both', '1,000 streams with a durable each, 10 at once', 10, 1000, 1],
];

/** With all the processor time there is, and as in pods with a limit. */
const administration = [undefined, 1 / 4].flatMap((coreShare) =>
  tasks.map(([name, title, requesters, count, least = 1 / 1.5]) =>
    replicated(
      `make-${name}${coreShare ? '-slow' : ''}`,
      `${title}${coreShare ? ', a quarter of a core each' : ''}`,
      `js-make-${name}`,
      { requesters },
      0,
      {
        ...timed,
        group: 'js-admin',
        metric: 'each_ms',
        coreShare,
        rounds: 3,
        work: { count, warmup: name === 'both' ? 0 : count / 5 },
        quickWork: { count: 2 },
        goals: [goal('tested', 'reference', Number(least.toFixed(2)))],
      },
    ),
  ),
);

const failover = (name, title, streams) =>
  replicated(name, `kill -9, ${title}`, 'js-failover', { streams, requesters: 8, seconds: 3 }, 0, {
    ...timed,
    group: 'js-admin',
    metric: 'healed_ms',
    rounds: 3,
    quick: { streams: 2, seconds: 0.2 },
    goals: [goal('tested', 'reference', 5)],
  });

const four = { publishers: 4 };
const sixteen = { ...four, streams: 16 };

export const replicatedRows = [
  replicated('async', 'async, 4 publishers, 128 B', 'js-async', four, 30_000, {
    goals: ahead(1.3, 1.8),
    smoke: true,
  }),
  replicated(
    'async-1k',
    'async, 4 publishers, 1 KiB',
    'js-async',
    { ...four, size: 1024 },
    20_000,
    {
      goals: ahead(1, 1.3),
    },
  ),
  replicated(
    'memory',
    'async, 4 publishers, 128 B, in memory',
    'js-async',
    { ...four, memory: true },
    30_000,
    {
      goals: ahead(1.3, 1.3),
    },
  ),
  replicated(
    'waiting',
    '50 publishers that each wait, 128 B',
    'js-waiting',
    { publishers: 50 },
    10_000,
    {
      goals: ahead(1, 1.6),
    },
  ),
  replicated(
    'kv-put',
    'KV put, 20 at a time, 128 B',
    'js-kv-put',
    { subjects: 1000, requesters: 20 },
    10_000,
    {
      goals: ahead(0.8, 1.3),
    },
  ),
  replicated('sync', 'one publisher awaits each acknowledgement, 128 B', 'js-sync', {}, 1_000, {
    more: ['floor'],
    goals: [...ahead(0.5, 1.1), goal('tested', 'floor', 0.8)],
  }),
  replicated('fetch', 'fetch by 500, each acknowledged, 128 B', 'js-acked', {}, 20_000, {
    goals: ahead(1.2, 1.3),
  }),
  replicated('consume', 'pull consumer, consume, 128 B', 'js-consume', read, 30_000, {
    quick: readQuick,
  }),
  replicated('work', 'work queue, each acknowledged, 128 B', 'js-work', {}, 10_000),
  replicated('streams16', '16 streams, async, 4 publishers, 128 B', 'js-async', sixteen, 20_000),
  ...[
    ['async', 'async, 4 publishers, 128 B', 'js-async', four, 30_000],
    ['async-1k', 'async, 4 publishers, 1 KiB', 'js-async', { ...four, size: 1024 }, 20_000],
    ['streams16', '16 streams, async, 4 publishers, 128 B', 'js-async', sixteen, 20_000],
    [
      'kv-put',
      'KV put, 20 at a time, 128 B',
      'js-kv-put',
      { subjects: 1000, requesters: 20 },
      10_000,
    ],
    ['fetch', 'fetch by 500, each acknowledged, 128 B', 'js-acked', {}, 20_000],
  ].flatMap(([name, title, load, flags, guess]) => [
    replicated(`${name}-tls`, `TLS, ${title}`, load, flags, guess, { tls: true }),
    replicated(
      `${name}-routed`,
      `TLS, through a fourth server, ${title}`,
      load,
      { ...flags, routed: true },
      guess,
      {
        tls: true,
        group: 'js-routed',
        isPair: true,
        goals: [goal('tested', 'reference', 1)],
      },
    ),
  ]),
  idle('idle-cpu', 'share of a core per server', 'cores', 'percent'),
  idle('idle-memory', 'memory per server', 'rss', 'mebibytes'),
  healing(
    'missed',
    'a server has missed 100,000 entries, until it is current',
    { inflight: 1 },
    100_000,
  ),
  healing('refill', 'an emptied server is refilled with 1 GB', { size: 1024 }, 1_000_000, {
    losesDisk: true,
    smoke: true,
  }),
  healing(
    'restart',
    '10,000 groups, all servers are started again, until they are healthy',
    { requesters: 10, seconds: 10 },
    5000,
    {
      load: 'restart',
      rounds: 1,
      quick: { seconds: 0.2 },
      quickWork: { count: 5 },
      goals: [goal('tested', 'reference', 1)],
    },
  ),
  ...administration,
  failover('failover', 'until the stream takes messages again', 1),
  failover('failover1000', 'until 1,000 streams take messages again', 1000),
];
