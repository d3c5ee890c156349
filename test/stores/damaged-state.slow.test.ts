/** Real servers on damaged state files. src/store/format/checksum-trailer.test.ts tries every single bit. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { until } from '../patience.ts';
import { assertCopied, assertNotDue, fillState, stateFiles, takeJob } from './small-state.ts';
import { payloadsOf, tnatsd, visit } from './visit.ts';

type Damage = (file: Buffer) => Uint8Array;

const flip =
  (at: number): Damage =>
  (file) =>
    file.with(at, file.at(at)! ^ 64);
const cut =
  (end: number): Damage =>
  (file) =>
    file.subarray(0, end);

function damageAll(store: string, damage: Damage): void {
  for (const name of stateFiles) {
    const path = join(store, 'jetstream/$G/streams', name);
    writeFileSync(path, damage(readFileSync(path)));
  }
}

test('damage anywhere in the small files is reported, and skips or expires nothing', async (t) => {
  const damages = {
    '': [...[0, 5, 9, -16, -13, -12, -6, -1].map(flip), ...[0, 4, -3].map(cut)],
    'key: secret': [flip(5), cut(-3)],
  };
  for (const [jetstream, list] of Object.entries(damages)) {
    const parts = { command: tnatsd, store: temporaryFolder(t), jetstream };
    assert.doesNotMatch(await visit(parts, fillState), /\[(ERR|WRN)\]/);
    for (const damage of list) {
      damageAll(parts.store, damage);
      const log = await visit(parts, async (client) => {
        await takeJob(client, '1');
        await client.ask('JOBS', 'more');
        await assertCopied(client);
        await assertNotDue(client);
      });
      for (const name of stateFiles) assert.match(log, new RegExp(`(ERR|WRN).*${basename(name)}`));
    }
    assert.doesNotMatch(await visit(parts, (client) => takeJob(client, '2')), /\[(ERR|WRN)\]/);
  }
});

test('TTLs and schedules take effect after damage, also in a stream that has had a crash', async (t) => {
  const parts = { command: tnatsd, store: temporaryFolder(t) };
  await visit(parts, (client) => fillState(client, 5), 'SIGKILL');
  await visit(parts, assertCopied);
  damageAll(parts.store, flip(-14));
  await visit(parts, async (client) => {
    await until(async () => (await payloadsOf(client, 'TIMED', 't.due')).length === 1);
    await until(async () => (await payloadsOf(client, 'TIMED', 't.ttl')).length === 0);
  });
});
