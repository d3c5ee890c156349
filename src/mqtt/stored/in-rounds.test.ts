import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { InRounds } from './in-rounds.ts';

test('a round begins when the one before is confirmed, and none begins after a failure', async () => {
  const rounds = new InRounds();
  const sent = new Map<string, { resolve(value: string): void; reject(error: Error): void }>();
  const ended: string[] = [];
  const send = (name: string): void =>
    void rounds
      .run(() => new Promise<string>((resolve, reject) => sent.set(name, { resolve, reject })))
      .then(
        (value) => ended.push(value),
        () => ended.push(`no ${name}`),
      );
  const state = async () => {
    await turn();
    return [[...sent.keys()].join(''), ended.join()];
  };
  send('a');
  send('b');
  assert.deepEqual(await state(), ['ab', '']);
  send('c');
  sent.get('b')!.resolve('b');
  assert.deepEqual(await state(), ['ab', '']);
  send('d');
  sent.get('a')!.resolve('a');
  assert.deepEqual(await state(), ['abcd', 'a,b']);
  send('e');
  sent.get('d')!.resolve('d');
  sent.get('c')!.reject(new Error('lost'));
  await turn();
  send('f');
  assert.deepEqual(await state(), ['abcd', 'a,b,no c,no d,no e,no f']);
});
