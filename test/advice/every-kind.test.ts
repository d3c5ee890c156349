import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findingKinds } from '../../src/monitor/findings/finding-kinds.ts';
import { titlesOf } from '../documents/test-titles.ts';
import { adviceTests } from './advice-tests.ts';

test('each kind of finding has a test that follows its advice', () => {
  assert.deepEqual(Object.keys(adviceTests).sort(), Object.keys(findingKinds).sort());
  for (const [file, title] of Object.values(adviceTests))
    assert.ok(titlesOf(file).includes(title), `${file} has no test "${title}"`);
});
