import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startApi } from '../../http/api.ts';
import { ofReference, ofTnatsd, responsesOfBoth } from './expected.ts';
import { tryResponses } from './gateway-responses.ts';
import { passing, tryPaths, usersWith } from './paths.ts';

const ruleNames = ['allow', 'deny'] as const;

test('no prefix takes a forbidden subject past the permissions, on any path', async (t) => {
  const results = await Promise.all(ruleNames.map((rule) => tryPaths(t, 'tnatsd', rule)));
  assert.deepEqual(results, ruleNames.map(ofTnatsd));
});

test('a leaf node needs permission for its response to another cluster', async (t) => {
  assert.deepEqual(await tryResponses(t, 'tnatsd'), responsesOfBoth);
});

test('over HTTP the same subjects pass as for a client of nats-server', async (t) => {
  for (const rule of ruleNames) {
    const api = (await startApi(t, usersWith(rule))).api.as('limited');
    const isAllowed = (method: string) => async (subject: string) => {
      const response = await api.open(`${method} /nats/subjects/${subject}`);
      response.destroy();
      return response.statusCode! < 300;
    };
    assert.equal(await passing(isAllowed('PUT')), ofReference[rule]['client publishes']);
    assert.equal(await passing(isAllowed('GET')), ofReference[rule]['client subscribes']);
  }
});
