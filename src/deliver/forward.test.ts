import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Account } from '../account/account.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import { Link } from '../connection/link.ts';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { Sublist } from '../subject/sublist.ts';
import { roles, Subscription } from '../subject/subscription.ts';
import { buildMsg } from './build-msg.ts';
import { type Courier, Forwarder, type Passage } from './forward.ts';

function linkTo(kind: number, spoke = false): Connection {
  return { kind, link: new Link(spoke) } as unknown as Connection;
}

/** What goes where, for a message `x` in a sublist with this interest of other servers. */
function world(interest: readonly (readonly [Connection, string])[]) {
  const sublist = new Sublist(1);
  for (const [owner, queue] of interest) {
    const sub = new Subscription(owner, 'x', queue, 's');
    sub.role = roles.remote;
    sublist.insert(sub);
  }
  const sent: string[] = [];
  const courier: Courier = {
    deliverToMember: () => false,
    sendTo: (_passage, sub, queues) => sent.push(`${(sub.owner as Connection).kind} ${queues}`) > 0,
  };
  const forwarder = new Forwarder(new SimRandom(1), courier);
  const route = sublist.matchString('x');
  const passage = (from: Connection | null): Passage => ({
    from,
    matched: route,
    origin: '',
    account: {} as Account,
    msg: buildMsg('x', '', Buffer.from('1'), undefined),
  });
  return { forwarder, passage, route, sent };
}

const { route: routeKind, leaf: leafKind } = connectionKinds;

test("a group's message that nobody takes here goes on to a third server, or the hub, only when it has no plain subscriber there", () => {
  const from = linkTo(routeKind);
  for (const third of [linkTo(routeKind), linkTo(leafKind, true)]) {
    const free = world([[third, 'q']]);
    const picked = free.forwarder.serve(free.passage(from), free.route.groups[0]!);
    assert.equal((picked as Subscription).owner, third);
    const busy = world([
      [third, 'q'],
      [third, ''],
    ]);
    assert.equal(busy.forwarder.serve(busy.passage(from), busy.route.groups[0]!), null);
  }
});

test("a group's message that nobody takes here goes to a leaf node together with its plain subscribers'", () => {
  const [from, third] = [linkTo(routeKind), linkTo(leafKind)];
  const { forwarder, passage, route, sent } = world([
    [third, 'q'],
    [third, ''],
  ]);
  const picked = forwarder.serve(passage(from), route.groups[0]!) as Subscription;
  assert.equal(forwarder.forward(passage(from), [picked]), 1);
  assert.deepEqual(sent, [`${leafKind} q`]);
});

test('each server gets a message once, with the groups that it shall serve', () => {
  const [one, two] = [linkTo(connectionKinds.route), linkTo(connectionKinds.route)];
  const { forwarder, passage, route, sent } = world([
    [one, ''],
    [one, ''],
    [two, 'q'],
    [one, 'r'],
  ]);
  const picks = route.groups.map((group) => forwarder.serve(passage(null), group) as Subscription);
  assert.equal(forwarder.forward(passage(null), picks), 2);
  assert.deepEqual(sent, ['1 r', '1 q']);
  assert.equal(forwarder.forward(passage(one), []), 0, 'one hop');
});
