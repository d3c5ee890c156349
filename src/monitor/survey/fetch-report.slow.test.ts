import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Question, SystemLine } from '../../events/system-line.ts';
import { FakeContext } from '../test-support/fake-context.ts';
import { textLengthMax } from './decode-facts.ts';
import { listedMax } from './facts.ts';
import { assetsMax, fetchReport, reportBytesMax } from './fetch-report.ts';
import { itemsPerTurn } from './in-turns.ts';
import { Reporter, sendingMax } from './reporter.ts';
import { RollCall } from './roll-call.ts';
import { askedServersMax, Surveyor } from './surveyor.ts';

/** Its peers send what `respond` yields for the last token of the subject. Then time runs out. */
function contextWith(respond: (name: string) => Iterable<unknown>) {
  const due = new Set<() => void>();
  const after = (_ms: number, callback: () => void) => {
    due.add(callback);
    return { clear: () => void due.delete(callback) };
  };
  function ask({ subject }: Question, onResponse: (payload: Buffer) => void) {
    let isOpen = true;
    queueMicrotask(() => {
      for (const one of respond(subject.split('.').at(-1)!)) {
        if (isOpen) onResponse(Buffer.isBuffer(one) ? one : Buffer.from(JSON.stringify(one)));
      }
      for (const callback of isOpen ? due : []) if (due.delete(callback)) callback();
    });
    return () => (isOpen = false);
  }
  const systemLine = () => ({ ask }) as unknown as SystemLine;
  return Object.assign(new FakeContext(), { timers: { after, every: after }, systemLine });
}

const peer = { id: 'NPEER', name: 'peer' };
const reportOf = (parts: Iterable<unknown>) =>
  fetchReport(
    contextWith(() => parts),
    peer,
  );

test('a report that is late, has a gap or is too large is missing, with the reason', async () => {
  function* endless() {
    const streams = Array.from({ length: itemsPerTurn }, () => ({}));
    for (let part = 0; part <= assetsMax / itemsPerTurn + 1; part++) yield { part, streams };
  }
  const cases: [Iterable<unknown>, RegExp][] = [
    [[], /did not arrive within 6 s/],
    [[{ part: 0, streams: [] }], /did not arrive/],
    [[{ part: 0 }, { part: 2, facts: {} }], /cannot be read/],
    [[Buffer.from('{"part":')], /cannot be read/],
    [[{ error: { code: 500 } }], /cannot be read/],
    [[Buffer.alloc(reportBytesMax + 1)], /too large/],
    [[{ part: 0, streams: Array(itemsPerTurn + 1).fill({}) }], /too large/],
    [endless(), /too large/],
  ];
  for (const [parts, reason] of cases) assert.match((await reportOf(parts)) as string, reason);
  assert.match((await fetchReport(new FakeContext(), peer)) as string, /cannot be reached/);
});

test('facts of other shapes count as empty, and long ones are cut', async () => {
  const stream = { name: 'x'.repeat(5000), msgs: '7', subjects: Array(99).fill(1), group: 3 };
  const consumer = { lag: -1, oldest: { sequence: 1e300 }, leads: 'yes', inboxes: {} };
  const report = await reportOf([
    { part: 0, streams: [stream], consumers: [consumer], facts: { limits: [null] } },
  ]);
  assert.ok(typeof report !== 'string');
  const { name, msgs, subjects, group } = report.streams[0]!;
  assert.deepEqual(
    [name.length, msgs, subjects, group],
    [textLengthMax, 0, Array(listedMax).fill(''), undefined],
  );
  const { lag, oldest, leads, inboxes } = report.consumers[0]!;
  assert.deepEqual([lag, oldest, leads, inboxes], [0, { sequence: 0, deliveries: 0 }, false, []]);
  assert.deepEqual(report.server.limits, [{ name: '', account: '', used: 0, max: 0 }]);
});

test('so do those of /jsz and /varz', async () => {
  const detail = {
    name: 'S',
    state: [],
    mirror: 5,
    cluster: { replicas: [7] },
    consumer_detail: [{ name: 3, delivered: 'x' }, null],
  };
  const data = {
    account_details: [4, { id: 'A', stream_detail: [detail] }],
    jetstream: 'x',
    errors: 1,
  };
  const report = await reportOf([{ data }]);
  assert.ok(typeof report !== 'string');
  assert.deepEqual(
    [...report.streams, ...report.consumers].map(({ account, name, leads }) => [
      account,
      name,
      leads,
    ]),
    [
      ['A', 'S', true],
      ['A', '', true],
    ],
  );
});

test('a health error says whether it may pass, and its text decides only if the server does not say', async () => {
  const noLeader = 'JetStream has not established contact with a meta leader';
  // biome-ignore format: a table
  const cases: [sent: { text: string; mayPass?: boolean }, mayPass: boolean][] = [
    [{ text: 'in other words', mayPass: true }, true],
    [{ text: noLeader, mayPass: false }, false],
  ];
  const mayPassOf = async (part: object): Promise<boolean[]> => {
    const report = await reportOf([part]);
    assert.ok(typeof report !== 'string');
    return report.server.errors.map(({ mayPass }) => mayPass);
  };
  assert.deepEqual(
    await mayPassOf({ part: 0, facts: { errors: cases.map(([sent]) => sent) } }),
    cases.map(([, mayPass]) => mayPass),
  );
  const errors = [
    { type: 'JETSTREAM', error: `${noLeader}; this server may be missing data` },
    { type: 'JETSTREAM', error: 'JetStream is not current with the meta leader' },
    { type: 'CONNECTION', error: 'failed to be ready for connections after 1ms: server' },
    { type: 'CONSUMER', error: 'anything' },
    { type: 'JETSTREAM', error: 'JetStream not enabled (10076)' },
    { type: 'JETSTREAM', error: 'JetStream is still recovering meta layer' },
  ];
  assert.deepEqual(await mayPassOf({ data: { errors } }), [true, true, true, true, false, false]);
});

test('servers beyond those that are asked are shown as missing', async () => {
  const routes = Array.from({ length: askedServersMax + 1 }, (_, i) => ({
    connection: { link: { remoteName: `n${100 + i}`, remoteId: `N${i}` }, inMsgs: 0 },
  }));
  const context = contextWith(() => [{ part: 0, facts: {} }]);
  Object.assign(context, { routes: () => routes });
  const { findings } = await new Surveyor(context, new RollCall(context), 'cluster').current();
  assert.deepEqual(
    findings.map(({ cause }) => cause),
    ['The streams and consumers on n164 were not examined: only 64 servers are queried.'],
  );
});

test('a large survey gives the loop back in each of its three passes', async (t) => {
  const parts = Array.from({ length: 100 }, (_, part) => ({
    part,
    consumers: Array.from({ length: itemsPerTurn }, (_, i) => ({ name: `c${part}-${i}` })),
  }));
  const context = contextWith(() => [...parts, { part: parts.length, facts: {} }]);
  const link = { remoteName: peer.name, remoteId: peer.id };
  Object.assign(context, { routes: () => [{ connection: { link, inMsgs: 0 } }] });
  const turns = t.mock.method(context.scheduler, 'yieldThen').mock;
  const { survey } = await new Surveyor(context, new RollCall(context), 'cluster').current();
  assert.equal(survey.consumers.size, parts.length * itemsPerTurn);
  assert.ok(turns.callCount() >= 3 * parts.length, `${turns.callCount()} turns`);
});

test('a flood of requests gets a bounded number of reports', async () => {
  const replies: string[] = [];
  const line = { respond: (reply: string) => replies.push(reply) } as unknown as SystemLine;
  const reporter = new Reporter(Object.assign(new FakeContext(), { systemLine: () => line }));
  await Promise.all(Array.from({ length: 100 }, (_, i) => reporter.send(`r${i}`)));
  assert.equal(replies.length, sendingMax);
});
