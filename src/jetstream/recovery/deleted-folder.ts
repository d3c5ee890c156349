/** The name of a deleted stream's folder in quarantine, and the note in it by which the copies of several servers are compared. */
import { countOf, listOf, textOf } from '../../base/foreign-json.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { SmallFile } from '../../store/small-file.ts';
import type { DeletedCopy } from '../local/stream-keeper.ts';

/** A folder has this name while it is being removed. */
export const leavingFolder = 'deleted-leaving';

/** Undefined for a folder with any other name. Such a folder is never removed. */
export function deletedAtMs(folder: string): number | undefined {
  const parts = /^deleted-(.+T\d\d)(\d\d)(\d\d.*)$/.exec(folder);
  const ns = parts === null ? undefined : parseRfc3339(parts.slice(1).join(':'));
  return ns === undefined ? undefined : Number(ns / 1_000_000n);
}

export const deletedNote = new SmallFile<DeletedCopy | undefined>({
  name: 'deleted.json',
  ifMissing: undefined,
  ifDamaged: undefined,
  decode: ({ created, messages, lastSequence, term, index, isFaulty, wasAway, consumers }) =>
    created === undefined
      ? undefined
      : {
          created: textOf(created),
          messages: countOf(messages),
          lastSequence: countOf(lastSequence),
          term: countOf(term),
          index: countOf(index),
          isFaulty: isFaulty === true,
          wasAway: wasAway === true,
          consumers: listOf(consumers).map(textOf),
        },
});
