/** Finds the saved messages that purges have removed from the stream of which the backup was taken. */
import { mapConcurrently } from '../../../base/concurrently.ts';
import { countOf, type Json } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { recordBytesOf } from '../../backup/saved-contents.ts';
import { entriesOf } from '../converted-archive.ts';

const subjectsAtOnce = 64;

export interface Selection {
  /** Has `messages` and `bytes`, like the state of a stream. */
  readonly state: Json;
  has(entry: ArchiveEntry): boolean;
}

/** Every kind of purge removes the oldest messages of a subject. Messages that were deleted behind those stay deleted. */
export async function purgedMessages(target: Target): Promise<Selection> {
  const firsts = new Map<string, number>();
  const has = ({ name, sequence }: ArchiveEntry): boolean => sequence < (firsts.get(name) ?? 0);
  const state = { messages: 0, bytes: 0 };
  for await (const entries of entriesOf(target.folder)) {
    const messages = entries.filter(({ sequence }) => sequence > 0);
    const subjects = new Set(messages.map(({ name }) => name).filter((one) => !firsts.has(one)));
    await mapConcurrently([...subjects], subjectsAtOnce, async (subject) => {
      firsts.set(subject, await firstSequenceOn(target, subject));
    });
    for (const entry of messages.filter(has)) {
      state.messages++;
      state.bytes += recordBytesOf(entry);
    }
  }
  return { state, has };
}

async function firstSequenceOn({ login, stream }: Target, subject: string): Promise<number> {
  const first = await login.message(stream, { seq: 1, next_by_subj: utf8FromLatin1(subject) });
  return first === undefined ? Number.POSITIVE_INFINITY : countOf(first.seq);
}
