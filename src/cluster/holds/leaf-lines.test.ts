import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../connection/connection.ts';
import { decodePeerInfo } from '../../wire/peer-info.ts';
import { ordersIn, sendToLeaf } from './leaf-lines.ts';
import { decodeOrders, type LeafOrders } from './orders.ts';

/** Checks that the orders arrive in one line, and returns our fields of it. */
function cross(orders: LeafOrders): string {
  const lines: string[] = [];
  const sendUtf8 = (line: string) => lines.push(line.slice('INFO '.length));
  const to = { sendUtf8 } as unknown as Connection;
  sendToLeaf(to, orders);
  const arrived = lines.map((line) => ordersIn(decodePeerInfo(line)!));
  assert.deepEqual(arrived, [decodeOrders({ ...orders })]);
  for (const name of Object.keys(orders)) assert.ok(arrived[0]![name as keyof LeafOrders], name);
  return lines[0]!.slice(lines[0]!.indexOf('"tnatsd_')).trim();
}

const cases: LeafOrders[] = [
  { brake: { key: 'k', subjects: ['a.>'], isUrgent: false } },
  { brake: { key: 'k', subjects: [], isUrgent: false } },
  { hold: { key: 'k', stored: ['a q'] }, id: 'k' },
  { confirms: 'k' },
  { serves: ['k', 'l'] },
];

test('orders cross a leaf node connection as the JSON that routes carry', () => {
  for (const orders of cases)
    assert.deepEqual(JSON.parse(`{${cross(orders)}`), { tnatsd_orders: orders });
});

test('a leaf node follows a brake in the fields that a hub of the previous release writes', () => {
  const info = decodePeerInfo('{"tnatsd_brake":"k","tnatsd_brake_subjects":["a.>"]}')!;
  assert.deepEqual(ordersIn(info), decodeOrders({ ...cases[0] }));
});
