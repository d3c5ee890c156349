import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Aftermath } from './aftermath.ts';

test('what comes behind an action that throws is run the next time, in order', () => {
  const aftermath = new Aftermath();
  const done: string[] = [];
  aftermath.add(() => done.push('before'));
  aftermath.add(() => {
    aftermath.add(() => done.push('caused'));
    throw new Error('a fault');
  });
  aftermath.add(() => done.push('behind'));
  assert.throws(() => aftermath.run(), /a fault/);
  aftermath.run();
  assert.deepEqual(done, ['before', 'behind', 'caused']);
});
