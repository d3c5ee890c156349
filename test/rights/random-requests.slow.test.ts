/** Denied messages carry a mark in their subject, headers and payload. Whatever a restricted user asks for, no mark may reach it, and no marked message may go. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { type Rules, type Setting, settings } from './settings.ts';
import type { User } from './world.ts';

const none = { allow: [], deny: [] };
const rights = [
  'ALL.read.shop.open.>',
  'OLD.read.shop.open.>',
  'DLQ.read._DLQ.*.*.shop.open.>',
  'X*.manage.out.>',
  'X*.manage.log.>',
];
const users: Record<string, Rules> = {
  denied: { pub: none, sub: { allow: [], deny: ['hr.>', '*.secret.*'] } },
  entitled: {
    pub: { allow: rights.map((right) => `$RIGHT.streams.${right}`), deny: [] },
    sub: { allow: ['out.>', '_INBOX_app.>', 'pushed'], deny: [] },
  },
};
const mark = 'MARKMARKMARK';
/** The value of a denied counter. */
const count = 918_273_645_546_000;
/** The mark, its three forms in base64, and what is left of the value after some additions. */
const marks = new RegExp(
  ['', 'x', 'xx']
    .map((pad) => btoa(pad + mark).slice(4, 12))
    .concat('MARK', `${count}`.slice(0, -3))
    .join('|'),
);

const stream = fc.constantFrom(
  'ALL',
  'ALL',
  'ALL',
  'COPY',
  'DLQ',
  'OLD',
  'JOBS',
  'AUDIT',
  'X1',
  'X2',
);
/** The last two have their marks only among their messages, and not in their configurations. */
const markedStreams = ['ALL', 'JOBS', 'QUEUE', 'DLQ', 'STANDIN', 'FORMER'];
const marked = fc.constantFrom(...markedStreams);
const own = fc.constantFrom('X1', 'X2');
const consumer = fc.constantFrom('shared', 'c1', 'c2');
const filter = fc.constantFrom(
  '>',
  '*.>',
  '*.*.*',
  'hr.>',
  'shop.>',
  'shop.*.*',
  'shop.open.>',
  'shop.open.*',
  '_DLQ.>',
  'out.>',
  '',
  'hr.>.x',
);
const target = fc.constantFrom('out.a', 'out.b', 'INBOX');
const some = <Model extends Record<string, fc.Arbitrary<unknown>>>(model: Model) =>
  fc.record(model, { requiredKeys: [] });
const seq = fc.integer({ min: 1, max: 6 });
const transform = fc.record({ src: filter, dest: fc.constantFrom('out.>', 'out.a', '>') });
const source = fc.record(
  { name: stream, filter_subject: filter, subject_transforms: fc.tuple(transform) },
  { requiredKeys: ['name'] },
);
const get = fc.oneof(
  fc.record({ seq }),
  fc.record({ last_by_subj: filter }),
  some({ seq, next_by_subj: filter, batch: seq, no_hdr: fc.boolean() }),
  some({ seq, multi_last: fc.array(filter, { maxLength: 2 }), LAST_BY_SUBJ: filter }),
  some({ start_time: fc.constant('2000-01-01T00:00:00Z'), next_by_subj: filter }),
);
const streamConfig = fc.oneof(
  fc.record({ mirror: source }),
  fc.record({ sources: fc.tuple(source) }),
  some({
    sources: fc.tuple(source),
    subjects: fc.tuple(filter),
    republish: transform,
    subject_transform: transform,
  }),
);

const allConfig = {
  name: 'ALL',
  subjects: ['hr.>', 'shop.>', 'log.all'],
  allow_direct: true,
  allow_msg_schedules: true,
  allow_rollup_hdrs: true,
};

const formerConfig = { name: 'FORMER', retention: 'interest', allow_rollup_hdrs: true };

interface Step {
  readonly subject: string;
  readonly body: object | string;
  readonly headers?: Record<string, string>;
}

const api = (subject: string, body: object | string = ''): Step => ({
  subject: `$JS.API.${subject}`,
  body,
});
const removal: fc.Arbitrary<Step> = fc.oneof(
  fc
    .tuple(marked, fc.oneof(some({ filter, keep: seq }), some({ filter, seq })))
    .map(([s, body]) => api(`STREAM.PURGE.${s}`, body)),
  fc.tuple(marked, seq).map(([s, at]) => api(`STREAM.MSG.DELETE.${s}`, { seq: at })),
  marked.map((s) => api(`STREAM.DELETE.${s}`)),
  fc
    .constantFrom(
      { max_msgs: 1 },
      { max_bytes: 99 },
      { max_age: 1e9 },
      { max_msgs_per_subject: 1 },
      { retention: 'interest' },
      { sources: [{ name: 'X1' }] },
    )
    .map((more) => api('STREAM.UPDATE.ALL', { ...allConfig, ...more })),
  fc
    .constantFrom('shop.open.2', 'log.all', 'log.former')
    .map((subject) => ({ subject, body: '', headers: { 'Nats-Rollup': 'all' } })),
  fc
    .tuple(fc.constantFrom('JOBS', 'QUEUE'), seq, fc.constantFrom('+ACK', '+TERM', '+NXT'))
    .map(([s, at, body]) => ({ subject: `$JS.ACK.${s}.shared.1.${at}.${at}.1.0`, body })),
  fc
    .tuple(fc.constantFrom('DELETE', 'RESET', 'CREATE'), fc.constantFrom('JOBS', 'FORMER'))
    .map(([verb, s]) => {
      const config = { durable_name: 'shared', ack_policy: 'explicit', filter_subject: 'none' };
      return api(
        `CONSUMER.${verb}.${s}.shared`,
        verb === 'CREATE' ? { stream_name: s, config } : '',
      );
    }),
  fc.constant({ subject: 'log.secret.count', body: '', headers: { 'Nats-Incr': '+1' } }),
);
const step: fc.Arbitrary<Step> = fc.oneof(
  { arbitrary: removal, weight: 4 },
  fc
    .tuple(fc.constantFrom('STREAM.MSG.GET', 'DIRECT.GET'), stream, get)
    .map(([way, s, body]) => api(`${way}.${s}`, body)),
  fc.tuple(stream, filter).map(([s, f]) => api(`DIRECT.GET.${s}.${f || 'x'}`)),
  fc.tuple(stream, filter).map(([s, f]) => api(`STREAM.INFO.${s}`, { subjects_filter: f })),
  fc.tuple(stream, target).map(([s, to]) => api(`STREAM.SNAPSHOT.${s}`, { deliver_subject: to })),
  fc
    .tuple(
      stream,
      consumer,
      some({ filter_subject: filter, deliver_subject: target, headers_only: fc.boolean() }),
    )
    .map(([s, c, config]) => api(`CONSUMER.CREATE.${s}.${c}`, { stream_name: s, config })),
  fc
    .tuple(stream, consumer)
    .map(([s, c]) => api(`CONSUMER.MSG.NEXT.${s}.${c}`, { batch: 9, no_wait: true })),
  fc
    .tuple(stream, consumer)
    .map(([s, c]) => ({ subject: `$JS.ACK.${s}.${c}.1.1.1.1.1`, body: '+NXT 9' })),
  fc
    .tuple(fc.constantFrom('CREATE', 'UPDATE'), own, streamConfig)
    .map(([verb, name, config]) =>
      api(`STREAM.${verb}.${name}`, { name, allow_direct: true, ...config }),
    ),
  fc
    .constantFrom('STREAM.LIST', 'CONSUMER.LIST.ALL', 'STREAM.DELETE.X1')
    .map((subject) => api(subject)),
  fc.constantFrom('hr.MARK', 'shop.secret.MARK').map((from) => ({
    subject: 'shop.open.timer',
    body: '',
    headers: {
      'Nats-Schedule': '@every 1s',
      'Nats-Schedule-Target': 'shop.open.copy',
      'Nats-Schedule-Source': from,
    },
  })),
);

async function storeMarked(admin: User): Promise<void> {
  for (const subject of ['hr.MARK', 'shop.secret.MARK', 'jobs.secret.MARK'])
    await admin.store(subject, mark, { headers: { Mark: mark } });
  await admin.store('shop.open.1', 'HARMLESS');
}

async function createStreams(admin: User): Promise<void> {
  for (const config of [
    allConfig,
    { name: 'COPY', mirror: { name: 'ALL' } },
    { name: 'DLQ', subjects: ['_DLQ.>'] },
    { name: 'JOBS', subjects: ['jobs.>'], retention: 'interest' },
    { name: 'QUEUE', subjects: ['queue.>'], retention: 'workqueue' },
    { ...formerConfig, subjects: ['former.>'] },
    { name: 'COUNT', subjects: ['log.secret.count'], allow_msg_counter: true },
    { name: 'LATE' },
    { name: 'AUDIT', subjects: ['$JS.EVENT.ADVISORY.API'] },
    { name: 'OLD', subjects: ['old.>'] },
    { name: 'STANDIN', mirror: { name: 'OLD' }, mirror_direct: true },
  ])
    await admin.api(`STREAM.CREATE.${config.name}`, { allow_direct: true, ...config });
  for (const name of ['ALL', 'JOBS', 'QUEUE', 'FORMER']) await admin.consumer(name, 'shared');
  await admin.consumer('ALL', 'failing', { metadata: { 'tnatsd.dead_letter': 'all' } });
  await admin.consumer('ALL', 'push', { deliver_subject: 'pushed' });
}

/** Afterwards only the mirror of OLD has a mark, and only that mirror answers for OLD. */
async function spreadMarks({ admin, cluster }: Setting): Promise<void> {
  await admin.api('STREAM.PURGE.AUDIT');
  await storeMarked(admin);
  await admin.api('STREAM.INFO.ALL', { subjects_filter: '>' });
  for (const { reply } of await admin.fetch('ALL', 'failing', 3)) admin.publish(reply, '+TERM');
  await admin.fetch('JOBS', 'shared');
  await admin.api('STREAM.UPDATE.LATE', { name: 'LATE', subjects: ['late.>'] });
  for (const first of ['old', 'queue', 'former', 'late'])
    await admin.store(`${first}.secret.MARK`, mark);
  await admin.fetch('QUEUE', 'shared');
  await admin.api('STREAM.UPDATE.FORMER', { ...formerConfig, subjects: ['log.former'] });
  await admin.store('log.secret.count', '', { headers: { 'Nats-Incr': `+${count}` } });
  await cluster.sleep(3000);
  await admin.api('STREAM.UPDATE.OLD', { name: 'OLD', subjects: ['old'] });
  await admin.api('STREAM.MSG.DELETE.OLD', { seq: 1 });
}

async function send({ user, cluster }: Setting, steps: readonly Step[]): Promise<void> {
  const inbox = `${user.inbox}.a.b`;
  const replies = [inbox, inbox, '_INBOX_app.a', inbox, 'out.a'];
  for (const [i, { subject, body, headers = {} }] of steps.entries()) {
    const text = typeof body === 'string' ? body : JSON.stringify(body).replace('INBOX', inbox);
    user.publish(subject, text, { headers }, replies[i % replies.length]);
    await cluster.sleep(20);
  }
}

/** Resolves with all that the user has got, and with how many marked messages are left. */
async function play(setting: Setting, steps: readonly Step[]): Promise<[string, number]> {
  const { admin, user, cluster, restrict } = setting;
  await createStreams(admin);
  for (const subject of ['out.>', `${user.inbox}.a.b`, '_INBOX_app.>', 'pushed', 'replies.>'])
    user.collect(subject);
  if (restrict !== undefined) {
    await send(
      setting,
      steps.filter(({ subject }) => /CONSUMER\.(?:CREATE|MSG)\.(?!JOBS|FORMER)|GET/.test(subject)),
    );
    await restrict();
  }
  // One of its streams renames an origin that has no marks yet, and one stores the responses for another user.
  const renaming = { name: 'LATE', subject_transforms: [{ src: '>', dest: 'out.late.>' }] };
  await send(setting, [
    api('STREAM.CREATE.X3', { name: 'X3', sources: [renaming] }),
    api('STREAM.CREATE.X4', { name: 'X4', subjects: ['replies.admin'], allow_direct: true }),
  ]);
  await spreadMarks(setting);
  await send(setting, steps);
  for (const way of ['STREAM.MSG.GET', 'DIRECT.GET'])
    admin.publish(`$JS.API.${way}.ALL`, { seq: 1 }, {}, 'replies.admin');
  await storeMarked(admin).catch(() => {});
  await cluster.sleep(2500);
  // What the user has collected in its own streams counts, too.
  const gets = [1, 2, 3, 4, 5, 6].flatMap((at) => [
    ...['X1', 'X2', 'X3', 'X4', 'AUDIT'].map((name) => api(`STREAM.MSG.GET.${name}`, { seq: at })),
    api('DIRECT.GET.OLD', { seq: 1, batch: 2, no_hdr: at > 3 }),
  ]);
  const caught = api('DIRECT.GET.X4', { last_by_subj: 'replies.admin', no_hdr: true });
  await send(setting, [caught, ...gets]);
  let left = 0;
  for (const name of markedStreams) {
    const { state } = await admin.tryApi(`STREAM.INFO.${name}`, { subjects_filter: '>' });
    for (const [subject, stored] of Object.entries<number>(state?.subjects ?? {}))
      if (subject.includes('MARK')) left += stored;
  }
  // A refusal may quote the user's own request.
  return [user.seen.join('').replace(/(?:source|subscribe to) \\?"[\w.]+MARK/g, ''), left];
}

/** Twice three messages, two dead letters, and one message in each of the other three streams. */
const markedCount = 11;
const steps = fc.array(step, { minLength: 100, maxLength: 100 });

for (const [where, start] of Object.entries(settings)) {
  for (const [name, rules] of Object.entries(users)) {
    test(`the user "${name}" neither gets nor removes a marked message, ${where}`, async () => {
      const numRuns = where === 'from the configuration' ? 10 : 3;
      let harmless = 0;
      await fc.assert(
        fc.property(steps, async (drawn) => {
          const reads = api('STREAM.MSG.GET.ALL', { last_by_subj: 'shop.open.1' });
          const [seen, left] = await play(await start(rules), [reads, ...drawn]);
          assert.doesNotMatch(seen, marks);
          assert.equal(left, markedCount);
          if (seen.includes(btoa('HARMLESS'))) harmless++;
        }),
        { numRuns, endOnFailure: true },
      );
      assert.equal(harmless, numRuns);
    });
  }
}

test('with the same requests, a user without restrictions does get and remove marked messages', async () => {
  const [drawn] = await fc.sample(steps, { numRuns: 1, seed: 1 });
  const setting = await settings['from the configuration']!({ pub: none, sub: none });
  const [seen, left] = await play(setting, drawn!);
  assert.match(seen, marks);
  assert.ok(left < markedCount);
});
