import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../connection/connection.ts';
import { decodePeerInfo } from '../../wire/peer-info.ts';
import { type LeafOrders, ordersIn, sendToLeaf } from './leaf-lines.ts';

function linesOf(orders: LeafOrders): string[] {
  const lines: string[] = [];
  const sendUtf8 = (line: string) => lines.push(line.slice('INFO '.length));
  sendToLeaf({ sendUtf8 } as unknown as Connection, orders);
  return lines;
}

test('orders cross a leaf node connection in the fields that 0.9.0 reads and writes', () => {
  const cases: [LeafOrders, string][] = [
    [
      { brake: { key: 'k', subjects: ['a.>'], isUrgent: false } },
      '"tnatsd_brake":"k","tnatsd_brake_subjects":["a.\\u003e"]}',
    ],
    [{ brake: { key: 'k', subjects: [], isUrgent: false } }, '"tnatsd_brake":"k"}'],
    [{ hold: { key: 'k', stored: ['a q'] } }, '"tnatsd_hold":"k","tnatsd_hold_subjects":["a q"]}'],
    [{ confirms: 'k' }, '"tnatsd_held":"k"}'],
    [{ serves: ['k', 'l'] }, '"tnatsd_serves":["k","l"]}'],
  ];
  for (const [orders, fields] of cases) {
    const [line = '', ...rest] = linesOf(orders);
    assert.deepEqual([line.slice(line.indexOf('"tnatsd_')).trim(), rest], [fields, []]);
    assert.deepEqual(ordersIn(decodePeerInfo(line)!), orders);
  }
});
