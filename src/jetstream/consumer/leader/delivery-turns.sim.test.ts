import assert from 'node:assert/strict';
import test from 'node:test';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';
import { DeliveryTurns, messagesPerTurn, type TurnTaker } from './delivery-turns.ts';

class Taker implements TurnTaker {
  queued = false;
  turns = 0;
  left: number;
  constructor(left: number) {
    this.left = left;
  }
  takeTurn(messages: number): boolean {
    assert.equal(messages, messagesPerTurn);
    this.turns++;
    return --this.left > 0;
  }
}

test('who has more waits for its next turn behind the others', () => {
  let now = 0;
  const callbacks: (() => void)[] = [];
  const later = (callback: () => void): void => void callbacks.push(callback);
  const host = {
    clock: { monotonicMs: () => (now += 0.5) },
    scheduler: { endOfTurn: later, yieldThen: later },
  };
  const turns = new DeliveryTurns(host as never);
  const [greedy, ...others] = [1_000_000, ...Array(50).fill(2)].map((left) => new Taker(left));
  for (const taker of [greedy!, ...others]) turns.add(taker);
  assert.equal(callbacks.length, 1);
  for (let rounds = 0; rounds < 30; rounds++) callbacks.shift()!();
  assert.ok(
    others.every(({ left }) => left === 0),
    'all had their turns',
  );
  assert.ok(greedy!.turns > 10);
  assert.equal(callbacks.length, 1, 'it goes on after the loop had its turn');
});

test('a thousand consumers with filters of their own get their messages and no others', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  const names = Array.from({ length: 1000 }, (_, i) => `c${i}`);
  const inbox = w.inbox();
  for (const name of names) {
    const filter_subject = `s.${name}`;
    w.pull(await w.consumer({ durable_name: name, name, filter_subject }), '10', inbox);
  }
  for (const name of names) w.stage(`s.${name}`);
  for (const name of names) w.stage(`s.${name}`);
  await w.settle();
  const seen = w.messages().map(({ subject, reply }) => `${subject} ${reply.split('.')[3]}`);
  const expected = [...names, ...names].map((name) => `s.${name} ${name}`);
  assert.deepEqual(seen.sort(), expected.sort());
});
