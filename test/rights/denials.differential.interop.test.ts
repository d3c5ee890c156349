/** A user whose denials match nothing stored sends random requests to both servers, and gets the same responses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import * as fc from '../../src/base/test-support/fast-check.ts';
import type { Received } from '../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { accountsWith, User } from './world.ts';

const users = {
  system: 'subscribe: { deny: "$SYS.>" }, publish: { deny: "$SYS.>" }',
  hr: 'subscribe: { deny: ["hr.>", "payroll"] }, publish: { deny: "hr.>" }',
};
const streams = ['A', 'B', 'COPY'];
const stream = fc.constantFrom('A', 'A', 'A', 'B', 'COPY', 'MISSING');
const consumer = fc.constantFrom('c', 'd');
const filter = fc.constantFrom('>', '*.x', '*.*', 'a.>', 'a.x', 'b.y', '', 'a..');
const seq = fc.integer({ min: 0, max: 6 });
const some = <Model extends Record<string, fc.Arbitrary<unknown>>>(model: Model) =>
  fc.record(model, { requiredKeys: [] });

type Step = readonly [subject: string, body: object | string, headers?: Record<string, string>];

const about = (verb: string, body: fc.Arbitrary<object | string>): fc.Arbitrary<Step> =>
  fc.tuple(stream, body).map(([name, one]) => [`$JS.API.${verb}.${name}`, one]);
const get = fc.oneof(
  some({ seq, next_by_subj: fc.constantFrom('>', '*.x', 'a.>'), no_hdr: fc.boolean() }),
  fc.record({ last_by_subj: fc.constantFrom('a.x', '*.y', '*.*', '>'), no_hdr: fc.boolean() }),
);
const origin = fc.constantFrom(
  { sources: [{ name: 'MISSING' }] },
  { mirror: { name: 'EDGE', external: { api: '$JS.edge.API' } } },
  { sources: [{ name: 'MISSING', consumer: { name: 'feed', deliver_subject: 'feed' } }] },
  { sources: [{ name: 'no.name' }] },
  { sources: [{ name: 'MISSING', subject_transforms: [{ src: '>', dest: 'copy.>' }] }] },
  { subjects: ['c.>'], republish: { src: '>', dest: 'copy.>' } },
);
const publish: fc.Arbitrary<Step> = fc
  .tuple(
    fc.constantFrom('a.x', 'a.y', 'b.x', 'nowhere'),
    fc.constantFrom(
      {},
      {},
      {},
      { 'Nats-Rollup': 'sub' },
      { 'Nats-Rollup': 'all' },
      { 'Nats-Incr': '+1' },
    ),
  )
  .map(([subject, headers]) => [subject, 'text', headers as Record<string, string>]);
const step: fc.Arbitrary<Step> = fc.oneof(
  { arbitrary: publish, weight: 4 },
  about(
    'STREAM.MSG.GET',
    fc.oneof(fc.record({ seq }), fc.record({ last_by_subj: fc.constant('*.x') })),
  ),
  about('DIRECT.GET', get),
  about(
    'DIRECT.GET',
    fc.record({ seq, batch: fc.integer({ min: 2, max: 4 }), no_hdr: fc.boolean() }),
  ),
  about(
    'DIRECT.GET',
    fc.record({ multi_last: fc.constant(['*.*']), batch: seq, no_hdr: fc.boolean() }),
  ),
  fc.constantFrom('a.x', 'a.none').map((one): Step => [`$JS.API.DIRECT.GET.A.${one}`, '']),
  about('CONSUMER.NAMES', fc.constant('')),
  fc.constant<Step>(['$JS.API.STREAM.NAMES', '']),
  about('STREAM.INFO', some({ subjects_filter: filter.filter((one) => one !== 'a..') })),
  about('STREAM.PURGE', some({ filter: fc.constantFrom('>', '*.x', 'a.y'), keep: seq })),
  about('STREAM.MSG.DELETE', fc.record({ seq })),
  fc
    .tuple(fc.constantFrom('STREAM.MSG.GET', 'STREAM.PURGE', 'STREAM.UPDATE', 'CONSUMER.CREATE'))
    .map(([verb]): Step => [`$JS.API.${verb}.A`, '{"seq":']),
  fc.tuple(stream, consumer, some({ filter_subject: filter })).map(
    ([name, durable_name, more]): Step => [
      `$JS.API.CONSUMER.CREATE.${name}.${durable_name}`,
      {
        stream_name: name,
        action: 'create',
        config: { durable_name, ack_policy: 'none', ...more },
      },
    ],
  ),
  fc
    .tuple(stream, consumer)
    .map(([name, one]): Step => [`$JS.API.CONSUMER.MSG.NEXT.${name}.${one}`, { no_wait: true }]),
  fc
    .tuple(stream, consumer)
    .map(([name, one]): Step => [`$JS.API.CONSUMER.DELETE.${name}.${one}`, '']),
  origin.map((more): Step => ['$JS.API.STREAM.CREATE.COPY', { name: 'COPY', ...more }]),
  fc.constant<Step>(['$JS.API.STREAM.DELETE.COPY', '']),
  seq.map((max_msgs): Step => ['$JS.API.STREAM.UPDATE.B', { ...configOf('B'), max_msgs }]),
);

function configOf(name: string): object {
  return {
    name,
    subjects: [`${name.toLowerCase()}.>`],
    allow_direct: true,
    allow_rollup_hdrs: true,
  };
}

/** Left out are times, versions, sizes on disk, and what depends on how far a consumer or source has got at that moment. */
const varying =
  /^(?:ts|time|created|.*_ts|metadata|cluster|bytes|active|lag|last_active|num_pending)$/;

function shown({ header, payload }: Received): unknown {
  const lines = header.replace(/Nats-Time-Stamp: .*\r\n/, '');
  if (payload[0] !== 0x7b) return [lines, String(payload)];
  const { sources, mirror, ...json } = JSON.parse(String(payload), (key, value) =>
    varying.test(key) ? undefined : value,
  );
  return [lines, json, sources?.length, mirror?.name];
}

async function play(user: User, steps: readonly Step[], prefix: string): Promise<unknown[]> {
  for (const name of streams) await user.tryApi(`STREAM.DELETE.${name}`);
  for (const name of ['A', 'B']) await user.api(`STREAM.CREATE.${name}`, configOf(name));
  const responses: unknown[] = [];
  for (const [i, [subject, body, headers = {}]] of steps.entries()) {
    const isBatch = typeof body === 'object' && 'batch' in body;
    const got = await new Promise<Received[]>((resolve) => {
      const all: Received[] = [];
      const end = user.subscribe(`${prefix}.${i}.in`, (one) => {
        all.push(one);
        if (isBatch && one.payload.length > 0) return;
        end();
        resolve(all);
      });
      user.publish(subject, body, { headers }, `${prefix}.${i}.in`);
    });
    responses.push([subject, body, headers, got.map(shown)]);
  }
  return [...responses, user.errors];
}

test('denials that match nothing stored change no response', { timeout: 120_000 }, async (t) => {
  const [ours, theirs] = await Promise.all(
    (['tnatsd', 'nats-server'] as const).map(async (kind) => {
      const cluster = await ProcessJsCluster.prepare(t, [kind], { accounts: accountsWith(users) });
      const node = cluster.node('n1');
      node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
      await node.start();
      return cluster;
    }),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...Object.keys(users)),
      fc.constantFrom('_INBOX.mine', 'replies'),
      fc.array(step, { minLength: 60, maxLength: 60 }),
      async (name, prefix, steps) => {
        const clients = [new User(ours!, name), new User(theirs!, name)];
        const [got, expected] = await Promise.all(clients.map((user) => play(user, steps, prefix)));
        for (const user of clients) user.close();
        // Each line has the number of a step, our responses, and those of nats-server.
        const differing = got!.flatMap((one, i) =>
          isDeepStrictEqual(one, expected![i]) ? [] : JSON.stringify([i, one, expected![i]]),
        );
        assert.ok(differing.length === 0, differing.join('\n'));
      },
    ),
    { numRuns: 24, endOnFailure: true },
  );
});
