import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import type { Purge } from '../changes/purge.ts';
import { UnfinishedNote } from './unfinished-note.ts';

test('the notes of a long line of purges name exactly those that wait, and grow no faster than the line', () => {
  const random = new SimRandom(1);
  let journal: Buffer[] = [];
  const parts = { path: 'S', committer: { takeNotes: () => journal } } as never;
  const note = new UnfinishedNote(parts, {} as never);
  note.onResumed();
  const purges = new Set<Purge>();
  let bytes = 0;
  let through = 0;
  for (let round = 0; round < 600; round++) {
    const added = Array.from({ length: round === 0 ? 500 : random.below(2) }, () => {
      through++;
      return { scope: { filter: 'a.*', through, end: through, keep: 1 } } as Purge;
    });
    for (const purge of purges) if (purges.delete(purge)) break;
    for (const purge of added) purges.add(purge);
    let after = [...journal];
    const batch = {
      voidNotes: () => (after = []),
      note: (_key: string, content: Buffer) => {
        after.push(content);
        bytes += content.length;
      },
    };
    note.collect(batch as never, { limitedThrough: round, purges, added });
    if (round % 200 === 100) {
      note.onFailed();
      continue;
    }
    journal = after;
    const scopes = Array.from(purges, ({ scope }) => scope);
    assert.deepEqual(note.read(), { limitedThrough: round, purges: scopes });
    assert.ok(journal.length <= 2 * purges.size + 20);
  }
  assert.ok(bytes < 60 * through, `${bytes} bytes for ${through} purges`);
});
