import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoginQueue, leaversPerReorder, type WaitingLogin } from './login-queue.ts';

/** The order in which four logins are served behind so many whose clients have left. */
function orderBehind(leavers: number): string[] {
  const queue = new LoginQueue<WaitingLogin & { name: string }>();
  const add = (address: string, name: string) =>
    queue.add(address, { name, isGone: () => name === '', drop() {} });
  for (let i = 0; i < leavers; i++) add(`left ${i}`, '');
  add('other', 'alone');
  for (const name of ['old', 'middle', 'new']) add('fleet', name);
  return Array.from({ length: 4 }, () => queue.next()!.name);
}

test('logins are served in the order of their arrival while few clients leave', () => {
  assert.deepEqual(orderBehind(leaversPerReorder - 1), ['alone', 'old', 'middle', 'new']);
});

test('when many clients leave before their turn, the newest go first and addresses still take turns', () => {
  assert.deepEqual(orderBehind(leaversPerReorder), ['new', 'alone', 'middle', 'old']);
});
