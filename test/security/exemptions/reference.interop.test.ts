/** The expected values are those of nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ofReference, responsesOfBoth } from './expected.ts';
import { tryResponses } from './gateway-responses.ts';
import { tryPaths } from './paths.ts';

for (const rule of ['allow', 'deny'] as const) {
  test(`what passes the ${rule} list of nats-server`, async (t) => {
    assert.deepEqual(await tryPaths(t, 'nats-server', rule), ofReference[rule]);
  });
}

test('which responses to another cluster pass nats-server', async (t) => {
  assert.deepEqual(await tryResponses(t, 'nats-server'), responsesOfBoth);
});
