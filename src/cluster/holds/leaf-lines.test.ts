import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../connection/connection.ts';
import { decodePeerInfo } from '../../wire/peer-info.ts';
import { ordersIn, readsOrders, sendToLeaf } from './leaf-lines.ts';
import { decodeOrders, type LeafOrders } from './orders.ts';

/** Checks that the orders arrive in one line, and returns our fields of it. */
function cross(orders: LeafOrders, hasOffered: boolean): string {
  const lines: string[] = [];
  const sendUtf8 = (line: string) => lines.push(line.slice('INFO '.length));
  const to = { sendUtf8 } as unknown as Connection;
  if (hasOffered) readsOrders.add(to);
  sendToLeaf(to, orders);
  const arrived = lines.map((line) => ordersIn(decodePeerInfo(line)!));
  assert.deepEqual(arrived, [decodeOrders({ ...orders })]);
  for (const name of Object.keys(orders)) assert.ok(arrived[0]![name as keyof LeafOrders], name);
  return lines[0]!.slice(lines[0]!.indexOf('"tnatsd_')).trim();
}

const cases: [LeafOrders, formerFields: string][] = [
  [
    { brake: { key: 'k', subjects: ['a.>'], isUrgent: false } },
    '"tnatsd_brake":"k","tnatsd_brake_subjects":["a.\\u003e"]}',
  ],
  [{ brake: { key: 'k', subjects: [], isUrgent: false } }, '"tnatsd_brake":"k"}'],
  [
    { hold: { key: 'k', stored: ['a q'] }, id: 'k' },
    '"tnatsd_hold":"k","tnatsd_hold_subjects":["a q"]}',
  ],
  [{ confirms: 'k' }, '"tnatsd_held":"k"}'],
  [{ serves: ['k', 'l'] }, '"tnatsd_serves":["k","l"]}'],
];

test('orders cross a leaf node connection as the JSON that routes carry', () => {
  for (const [orders] of cases)
    assert.deepEqual(JSON.parse(`{${cross(orders, true)}`), { tnatsd_orders: orders });
});

test('orders cross a leaf node connection in the fields that 0.9.0 reads and writes', () => {
  for (const [orders, fields] of cases) assert.equal(cross(orders, false), fields);
});
