/** Every feature that a client connection can show (features.ts) has a recorded session. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { deliberate } from './deliberate.ts';
import { features } from './features.ts';
import { pending } from './pending.ts';
import type { RecordedGroup } from './session.ts';

/** Features that need no session here, and where they are shown instead. */
const elsewhere: Record<string, string> = {
  'CP-07': 'tests of clusters, test/cluster/',
  'CP-32': 'back-pressure: unit tests of the connection, bench and soak',
  'CP-48': 'speed only: bench',
  'CP-52': 'monitoring documents: /connz',
  'CP-54': 'monitoring documents: closed-reasons, closed-unauthorized, stale',
  'CP-55': 'unit tests of the embedding API',
  'SB-05': 'monitoring documents: /subsz; unit tests of the sublist',
  'SB-06': 'JetStream',
  'SB-09': 'tests of clusters, test/cluster/',
  'SB-18': 'configuration files',
  'SB-20': 'unit tests of the subjects',
  'SB-21': 'unit tests of the sublist',
  'SB-22': 'unit tests of the sublist',
  'AC-17': 'tests of clusters, test/cluster/',
  'AC-27': 'unit tests of the accounts',
  'AU-05': 'unit tests of the passwords',
  'AU-16': 'tests of the resolvers',
  'AU-17': 'tests of the resolvers',
  'AU-18': 'tests of the resolvers',
  'AU-19': 'tests of the resolvers',
  'AU-23': 'tests of the callout',
  'AU-24': 'tests of the callout',
  'AU-25': 'tests of certificates',
  'AU-28': 'system sessions',
  'AU-30': 'tests of clusters, test/cluster/',
  'AU-31': 'unit tests of the embedding API',
  'AZ-07': 'speed only',
  'AZ-11': 'tests of clusters, test/cluster/',
  'AZ-12': 'leaf nodes',
  T18: 'the server writes headers only with tracing and JetStream',
};

const dir = join(projectRoot, 'test/conformance/recorded');
const sessions = readdirSync(dir)
  .filter((name) => name.endsWith('.json'))
  .flatMap((name) => (JSON.parse(readFileSync(join(dir, name), 'utf8')) as RecordedGroup).sessions);

test('every feature has a session, or says where it is shown, and sessions name no others', () => {
  const shown = new Set(sessions.flatMap(({ rows }) => rows ?? []));
  assert.deepEqual(
    Object.keys(features).filter((row) => !shown.has(row) && elsewhere[row] === undefined),
    [],
  );
  assert.deepEqual(
    [...shown, ...Object.keys(elsewhere)].filter((row) => !(row in features)),
    [],
  );
  assert.deepEqual(
    Object.keys(elsewhere).filter((row) => shown.has(row)),
    [],
  );
});

test('there are enough sessions, no name twice, and pending ones exist', () => {
  const names = new Set(sessions.map(({ name }) => name));
  assert.equal(names.size, sessions.length);
  assert.ok(sessions.length >= 1_300, `${sessions.length} sessions`);
  assert.deepEqual(
    [...Object.keys(pending), ...Object.keys(deliberate)].filter((name) => !names.has(name)),
    [],
  );
});
