/** Other servers read the files to which tnatsd appends a checksum, and what they write in their place is no damage. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { hasTrailer } from '../../src/store/format/checksum-trailer.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { findReference } from '../conformance/target.ts';
import { hasHistory, releasedProgram, releaseWithoutTrailers } from '../earlier-release.ts';
import { assertCopied, assertNotDue, fillState, stateFiles, takeJob } from './small-state.ts';
import { tnatsd, visit } from './visit.ts';

async function takeTurns(t: TestContext, other: string[]): Promise<void> {
  for (const jetstream of ['', 'key: secret']) {
    const store = temporaryFolder(t);
    const ours = { command: tnatsd, store, jetstream };
    const assertChecked = (expected: string[]): void => {
      const checked = stateFiles.filter((name) =>
        hasTrailer(readFileSync(join(store, 'jetstream/$G/streams', name))),
      );
      if (jetstream === '') assert.deepEqual(checked, expected);
    };
    await visit(ours, fillState);
    assertChecked(stateFiles);
    const log = await visit({ ...ours, command: other }, async (client) => {
      await takeJob(client, '2');
      await client.ask('JOBS', '4');
      await assertCopied(client);
      await client.ask('t.other', 'x');
      await client.api('STREAM.MSG.DELETE.TIMED', { seq: 3 });
      await assertNotDue(client);
    });
    // nats-server warns of an encrypted sched.db, and reads the messages instead.
    if (jetstream === '') assert.doesNotMatch(log, /\[(ERR|WRN)\]/);
    assertChecked([]);
    assert.doesNotMatch(await visit(ours, assertNotDue), /\[(ERR|WRN)\]/);
    assertChecked(stateFiles);
    await visit(ours, (client) => takeJob(client, '3'));
  }
}

const reference = findReference();
const skip = reference === undefined && process.env.CI !== 'true';

test('tnatsd and nats-server take turns on the state files', { skip }, (t) =>
  takeTurns(t, [reference!]),
);

test('tnatsd and 0.8.0 take turns on the state files', { skip: !hasHistory }, (t) =>
  takeTurns(t, releasedProgram(releaseWithoutTrailers)),
);
