import assert from 'node:assert/strict';
import test from 'node:test';
import { plainUser } from '../auth/auth-user.ts';
import { connectionKinds } from '../connection/connection.ts';
import { buildMsg } from '../deliver/build-msg.ts';
import { FakeEventsHost } from './test-support/fake-events-host.ts';

/** Speaks as another server: what comes from a connection is not this server's own word. */
function started() {
  const host = new FakeEventsHost();
  host.events.start();
  const other = host.connect(host.systemAccount, 'other');
  const tell = (subject: string, told: object | string, reply = ''): void => {
    const payload = Buffer.from(typeof told === 'string' ? told : JSON.stringify(told));
    host.deliverer.deliverUncached(
      other,
      host.systemAccount,
      buildMsg(subject, reply, payload, undefined),
    );
  };
  const counts = (id: string, seq: number, conns: number): void =>
    tell('$SYS.SERVER.ACCOUNT.A.CONNS', { server: { id, seq }, acc: 'A', conns, leafnodes: 1 });
  const activeServers = (): unknown => {
    const [answer] = host.request('$SYS.REQ.SERVER.PING');
    assert.ok(answer);
    return (answer.document.statsz as Record<string, unknown>).active_servers;
  };
  return { host, other, tell, counts, activeServers };
}

test('a server is there while it tells its numbers, and gone when it says so or falls silent', () => {
  const { host, tell, activeServers } = started();
  const stats = (id: string, seq: number): void =>
    tell(`$SYS.SERVER.${id}.STATSZ`, { server: { id, seq }, statsz: {} });
  assert.equal(activeServers(), 1);
  stats('NB', 5);
  stats('NC', 5);
  stats('NFAKE', 5);
  assert.equal(activeServers(), 3, 'not itself');
  tell('$SYS.SERVER.NB.SHUTDOWN', { id: 'NB' });
  assert.equal(activeServers(), 2);
  host.timers.advance(100_000);
  stats('NC', 6);
  host.timers.advance(100_000);
  assert.equal(activeServers(), 2);
  host.timers.advance(200_000);
  assert.equal(activeServers(), 1);
});

test('a new server hears of this one and of accounts with limits at once', () => {
  const { host, tell } = started();
  for (const [name, maxConnections] of [
    ['A', 5],
    ['B', -1],
    ['C', 5],
  ] as const) {
    const account = host.registry.ensure(name);
    account.limits = { ...account.limits, maxConnections };
    if (name !== 'C') host.connect(account, 'u');
  }
  host.timers.advance(20_000);
  const heard = host.listen('$SYS.SERVER.NFAKE.STATSZ');
  const counts = host.listen('$SYS.SERVER.ACCOUNT.*.CONNS');
  tell('$SYS.SERVER.NB.STATSZ', { server: { id: 'NB', seq: 1 } });
  assert.deepEqual(
    counts.map(({ document }) => document.acc),
    ['A'],
  );
  host.timers.advance(1_000);
  assert.equal(heard.length, 1);
});

test('connections at other servers count for the limit of an account, until their server goes', () => {
  const { host, tell, counts } = started();
  const account = host.registry.ensure('A');
  account.limits = { ...account.limits, maxConnections: 4 };
  counts('NB', 1, 3);
  assert.equal(account.full, false);
  host.connect(account, 'a');
  assert.equal(account.full, true);
  assert.deepEqual(host.crowded, [account]);
  counts('NB', 2, 2);
  assert.equal(account.full, false);
  counts('NC', 1, 2);
  assert.equal(account.full, true);
  tell('$SYS.SERVER.NC.LAMEDUCK', { id: 'NC' });
  assert.deepEqual([account.remote.clients, account.remote.leafNodes], [2, 1]);
});

test('what makes no sense changes nothing', () => {
  const { host, tell, activeServers } = started();
  const account = host.registry.ensure('A');
  const server = { id: 'NB', seq: 1 };
  for (const told of ['', 'x', 'null', '7', '{"server":7}', '{"server":{"id":7,"seq":1}}']) {
    tell('$SYS.SERVER.NB.STATSZ', told);
    tell('$SYS.SERVER.ACCOUNT.A.CONNS', told);
  }
  tell('$SYS.SERVER.ACCOUNT.A.CONNS', { server, acc: 7, conns: 1 });
  assert.equal(activeServers(), 1);
  tell('$SYS.SERVER.ACCOUNT.A.CONNS', { server, acc: 'A', conns: -5, leafnodes: 'x' });
  assert.deepEqual([account.remote.clients, account.remote.leafNodes], [0, 0]);
});

test('subscribers at other servers are counted with those here', () => {
  const { host, tell, counts } = started();
  const account = host.registry.ensure('A');
  const client = host.connect(account, 'a');
  counts('NB', 1, 1);
  const asked = host.listen('$SYS.REQ.ACCOUNT.NSUBS');
  const answers = host.listen('inbox');
  const ask = (): void => {
    const question = buildMsg('$SYS.DEBUG.SUBSCRIBERS', 'inbox', Buffer.from('foo'), undefined);
    host.deliverer.deliverUncached(client, host.systemAccount, question);
  };
  ask();
  const [question] = asked;
  assert.deepEqual(question?.document, { acc: 'A', subject: 'foo' });
  assert.equal(answers.length, 0);
  tell(question.reply, '7');
  assert.equal(answers[0]?.payload.toString(), '7');
  ask();
  host.timers.advance(500);
  assert.equal(answers[1]?.payload.toString(), '0', 'nobody waits for ever');
});

test('who a user is only its own server tells', () => {
  const { host } = started();
  const link = host.connect(host.systemAccount, '');
  Object.assign(link, { kind: connectionKinds.route, user: plainUser('x') });
  const heard = host.listen('inbox');
  const question = buildMsg('$SYS.REQ.USER.A.INFO', 'inbox', Buffer.alloc(0), undefined);
  host.deliverer.deliverUncached(link, host.systemAccount, question);
  assert.equal(heard.length, 0);
});

test('leaf nodes are told to other clusters, when they come and when somebody new is there', () => {
  const { host, tell } = started();
  const account = host.registry.ensure('A');
  const leaf = host.connect(account, 'l');
  Object.assign(leaf, { kind: connectionKinds.leaf });
  const heard = host.listen('$SYS.ACCOUNT.*.LEAFNODE.CONNECT');
  host.events.onConnected(leaf);
  assert.equal(heard.length, 0, 'there are no other clusters');
  host.options.gateway.port = 7222;
  host.events.onConnected(leaf);
  tell('$SYS.SERVER.NB.STATSZ', { server: { id: 'NB', seq: 1 } });
  assert.deepEqual(
    heard.map(({ subject, document }) => [subject, document.acc]),
    [0, 1].map(() => ['$SYS.ACCOUNT.A.LEAFNODE.CONNECT', 'A']),
  );
});
