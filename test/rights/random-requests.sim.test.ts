/** Denied messages carry a mark in their subject, headers and payload. Whatever a restricted user asks for, no mark may reach it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { startWorld, type User } from './world.ts';

const users = {
  denied: 'subscribe: { deny: ["hr.>", "*.secret.*"] }',
  entitled: `streams: { ALL: { read: "shop.open.>" }, DLQ: { read: "_DLQ.*.*.shop.open.>" }, "X*": { manage: "out.>" } }
    subscribe: "out.>"`,
};
const mark = 'MARKMARKMARK';
/** The mark, and its three forms in base64. */
const marks = new RegExp(
  ['', 'x', 'xx']
    .map((pad) => btoa(pad + mark).slice(4, 12))
    .concat('MARK')
    .join('|'),
);

const stream = fc.constantFrom('ALL', 'ALL', 'ALL', 'COPY', 'DLQ', 'X1', 'X2');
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

interface Step {
  readonly subject: string;
  readonly body: object | string;
  readonly headers?: Record<string, string>;
}

const api = (subject: string, body: object | string = ''): Step => ({
  subject: `$JS.API.${subject}`,
  body,
});
const step: fc.Arbitrary<Step> = fc.oneof(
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
  for (const subject of ['hr.MARK', 'shop.secret.MARK'])
    await admin.store(subject, mark, { headers: { Mark: mark } });
  await admin.store('shop.open.1', 'HARMLESS');
}

/** Resolves with all that the user has got. */
async function play(name: string, steps: readonly Step[]): Promise<string> {
  const { admin, as, cluster } = await startWorld(users);
  const config = { subjects: ['hr.>', 'shop.>'], allow_direct: true, allow_msg_schedules: true };
  await admin.api('STREAM.CREATE.ALL', { name: 'ALL', ...config });
  await admin.api('STREAM.CREATE.COPY', {
    name: 'COPY',
    mirror: { name: 'ALL' },
    allow_direct: true,
  });
  await admin.api('STREAM.CREATE.DLQ', { name: 'DLQ', subjects: ['_DLQ.>'], allow_direct: true });
  await admin.consumer('ALL', 'shared');
  await admin.consumer('ALL', 'failing', { metadata: { 'tnatsd.dead_letter': 'all' } });
  await storeMarked(admin);
  for (const { reply } of await admin.fetch('ALL', 'failing', 3)) admin.publish(reply, '+TERM');
  const user = as(name);
  const inbox = `${user.inbox}.a.b`;
  for (const subject of ['out.>', inbox]) user.collect(subject);
  for (const [i, { subject, body, headers = {} }] of steps.entries()) {
    const text = typeof body === 'string' ? body : JSON.stringify(body).replace('INBOX', inbox);
    user.publish(subject, text, { headers }, i % 5 === 4 ? 'out.a' : inbox);
    await cluster.sleep(20);
  }
  await storeMarked(admin);
  await cluster.sleep(2500);
  // What the user has collected in its own streams counts, too.
  const kept: string[] = [];
  for (const own of ['X1', 'X2']) {
    for (let seq = 1; seq <= 8; seq++)
      kept.push(JSON.stringify((await admin.tryApi(`STREAM.MSG.GET.${own}`, { seq })).message));
  }
  // A refusal may quote the user's own request.
  return [...user.seen, ...kept].join('').replace(/(?:source|subscribe to) \\?"[\w.]+MARK/g, '');
}

for (const name of Object.keys(users)) {
  test(`no marked byte reaches the user "${name}"`, async () => {
    let harmless = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 80, maxLength: 80 }), async (steps) => {
        const seen = await play(name, steps);
        assert.doesNotMatch(seen, marks);
        if (seen.includes('HARMLESS')) harmless++;
      }),
      { numRuns: 12, endOnFailure: true },
    );
    assert.ok(harmless >= 6, `only ${harmless} runs have read anything`);
  });
}

test('the same requests do reach the marks of a user without restrictions', async () => {
  const [steps] = await fc.sample(fc.array(step, { minLength: 80, maxLength: 80 }), {
    numRuns: 1,
    seed: 1,
  });
  assert.match(await play('a', steps!), marks);
});
