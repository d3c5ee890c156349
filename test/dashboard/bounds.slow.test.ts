import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainUser } from '../../src/auth/auth-user.ts';
import { Dashboard } from '../../src/monitor/dashboard/dashboard.ts';
import { DashboardSwitch } from '../../src/monitor/dashboard/dashboard-switch.ts';
import { History } from '../../src/monitor/dashboard/history.ts';
import { entriesPerStep, listPage } from '../../src/monitor/dashboard/list-page.ts';
import { pageAnswer } from '../../src/monitor/dashboard/page-answer.ts';
import { RateMeter, readingsMax } from '../../src/monitor/dashboard/rate-meter.ts';
import {
  offeredTickets,
  ticketProtocol,
  ticketsOfferedMax,
} from '../../src/monitor/dashboard/ticket-protocols.ts';
import { entriesMax, readingsPerStep, Trails } from '../../src/monitor/dashboard/trails.ts';
import { Inspection } from '../../src/monitor/findings/inspection.ts';
import { Query } from '../../src/monitor/query.ts';
import { FakeContext } from '../../src/monitor/test-support/fake-context.ts';
import {
  afterCloseMs,
  LoginTickets,
  loginMsMax,
  ticketsMax,
} from '../../src/server/listeners/login-tickets.ts';
import { crowdOf } from './crowd.ts';

/** `pass` moves the clock, and fires every timer. */
function timedContext() {
  const due = new Set<() => void>();
  const after = (_ms: number, callback: () => void) => {
    due.add(callback);
    return { clear: () => void due.delete(callback) };
  };
  const context = Object.assign(new FakeContext(), { timers: { after, every: after } });
  function pass(ms: number): void {
    context.nowMs += ms;
    for (const callback of Array.from(due)) if (due.delete(callback)) callback();
  }
  return { context, due, pass };
}

test('the history has the last 15 minutes and no more', () => {
  const { context, pass } = timedContext();
  const history = new History(context);
  for (let second = 1; second <= 2000; second++) {
    context.counters.inMsgs += second;
    for (let i = 0; i < 5; i++) pass(200);
  }
  const expected = Array.from({ length: 900 }, (_, i) => 1101 + i);
  for (const cursor of ['', 'other-1999'])
    assert.deepEqual(
      history.after(cursor).map(({ inMsgs }) => inMsgs),
      expected,
    );
  const { cursor } = history;
  assert.deepEqual(history.after(`${cursor}e999`), []);
  context.counters.outBytes += 100;
  context.counters.slowConsumers += 3;
  pass(2000);
  assert.deepEqual(
    history.after(cursor).map((one) => [one.outBytes, one.slowConsumers, one.loopDelayMs]),
    [[50, 3, 1800]],
  );
});

test('the history goes on in a process that has run out of descriptors', (t) => {
  const { context, pass } = timedContext();
  t.mock.method(context.process, 'residentBytes', () => assert.fail('EMFILE'));
  const history = new History(context);
  pass(1000);
  assert.equal(history.after('').length, 1);
});

test('one timer runs while nobody looks, and none when it is off', async () => {
  const { context, due, pass } = timedContext();
  const dashboard = new DashboardSwitch(context, async () => new Inspection(context));
  dashboard.followOptions();
  await dashboard.answer({ method: 'GET', target: '/ui/status' });
  pass(30_000);
  assert.equal(due.size, 1);
  const late = dashboard.answer({ method: 'GET', target: '/ui/status' });
  dashboard.close();
  assert.deepEqual([(await late)?.status, due.size], [404, 0]);
});

test('trails keep 15 minutes, less of very many busy streams, and read a few at a step', () => {
  const context = new FakeContext();
  let [assets, read] = [[{}], 0];
  const trails = new Trails(context.clock, function* () {
    for (const asset of assets) {
      read++;
      yield { asset, count: context.nowMs / 100, lag: Number.NaN, unacked: 2 };
    }
  });
  const pass = (steps: number) => {
    for (let i = 0; i < steps; i++) {
      [context.nowMs, read] = [context.nowMs + 200, 0];
      trails.step();
      assert.ok(read <= readingsPerStep);
    }
  };
  pass(6000);
  const points = trails.of(assets[0]);
  assert.equal(points.length, 180);
  assert.deepEqual({ ...points[0], timeMs: 0 }, { timeMs: 0, rate: 10, lag: null, unacked: 2 });
  assets = Array.from({ length: 10_000 }, () => ({}));
  pass(1300);
  assert.equal(trails.of(assets.at(-1)).length, entriesMax / assets.length);
  assert.deepEqual(trails.of({}), []);
});

test('tickets are bounded in number and in time, and are only for logins that can be repeated', () => {
  const { context, due, pass } = timedContext();
  const tickets = new LoginTickets(context);
  const options = { user: 'a', pass: 'p', auth_token: '', jwt: '', sig: '' };
  const holder = { user: plainUser('a'), options };
  tickets.keep('open', '', holder);
  for (let i = 0; i < ticketsMax; i++) tickets.keep(`${i}`, '', holder)();
  assert.equal(due.size, ticketsMax - 1);
  assert.deepEqual(
    [tickets.redeem('0', ''), tickets.redeem('1', '')?.credentials.pass],
    [undefined, 'p'],
  );
  pass(afterCloseMs);
  assert.equal(tickets.redeem('2', ''), undefined);
  tickets.keep('next', '', holder, tickets.redeem('open', '') ?? assert.fail());
  pass(loginMsMax);
  assert.equal(tickets.redeem('next', ''), undefined);
  tickets.keep('signed', '', { ...holder, options: { ...options, sig: 'x' } });
  tickets.keep('delegated', '', { options, user: { ...holder.user, isDelegated: true } });
  tickets.keep('oidc', '', { options, user: { ...holder.user, verifiedToken: 't' } });
  assert.deepEqual(
    ['signed', 'delegated', 'oidc'].map((id) => tickets.redeem(id, '')?.credentials),
    [undefined, undefined, { user: '', pass: '', token: 't', jwt: '' }],
  );
});

test('a bounded number of offered tickets is tried', () => {
  const tickets = Array.from({ length: 10 }, (_, digit) => `${digit}`.repeat(64));
  const header = ['short', ...tickets].map((one) => ticketProtocol('resume', one)).join(', ');
  assert.deepEqual(offeredTickets('resume', header), tickets.slice(0, ticketsOfferedMax));
});

test('rates come from two looks, for a bounded number of things', () => {
  const context = new FakeContext();
  const meter = new RateMeter(context.clock);
  const things = Array.from({ length: readingsMax + 1 }, () => ({}));
  assert.ok(things.every((thing) => meter.of(thing, 10) === undefined));
  context.nowMs += 2000;
  assert.deepEqual(
    [meter.of(things[0]!, 30), meter.of(things[0]!, 31), meter.of(things.at(-1)!, 30)],
    [10, 10, undefined],
  );
  context.nowMs += 20_000;
  assert.equal(meter.of(things[0]!, 130), 5);
  context.nowMs += 60_000;
  assert.equal(meter.of(things[0]!, 131), undefined);
});

test('a page is that of a plain stable sort; behind the end it is the last one', () => {
  const all = Array.from({ length: 5010 }, (_, i) => i);
  const key = (i: number) => (i * 7919) % 700;
  for (const [sort, sign] of [
    ['key', 1],
    ['-key', -1],
  ] as const) {
    for (const [asked, offset] of [
      [0, 0],
      [2550, 2550],
      [1e15, 5000],
    ] as const) {
      const steps = listPage(
        all,
        { keys: { key }, textOf: String, rowOf: Number },
        new Query(`sort=${sort}&offset=${asked}`),
      );
      let step = steps.next();
      while (!step.done) step = steps.next();
      const rows = all.toSorted((a, b) => sign * (key(a) - key(b))).slice(offset, offset + 50);
      assert.deepEqual(step.value, { total: 5010, offset, rows });
    }
  }
});

test('long lists are searched in many turns, and their answers are short', async () => {
  const context = crowdOf(10 * entriesPerStep);
  const dashboard = new Dashboard(context, new History(context), new Inspection(context));
  const queries = {
    connections: 'search=device-77',
    subjects: 'account=$G',
    listeners: 'subject=devices.7',
  };
  for (const [name, query] of Object.entries(queries)) {
    const { body } = (await dashboard.answer(name, query, { method: 'GET', target: '' }))!;
    const pieces = typeof body === 'string' ? [body] : [...body];
    assert.ok(pieces.length > 10 && pieces.join('').length < 32_768, name);
  }
});

test('the policy allows WebSockets to this host and the advertised one; a Host adds nothing else', () => {
  const sources = (host: string, advertise = '') => {
    const websocket = { ...new FakeContext().options.websocket, port: 8080, advertise };
    const { headers } = pageAnswer({ method: 'GET', target: '/ui', headers: { host } }, websocket);
    return /connect-src 'self' (.*); img-src/.exec(headers.join())?.[1];
  };
  assert.equal(
    sources('a.test:8222', 'b.test:443'),
    'ws://a.test:* wss://a.test:* ws://b.test:* wss://b.test:*',
  );
  for (const host of ['[::1]:8222', 'x;sandbox'])
    assert.equal(sources(host), 'ws://*:8080 wss://*:8080');
});
