/**
 * The parts of STREAM.INFO that are sent on request only, because they may have megabytes: subjects with their numbers
 * of messages, and deleted sequences. Such answers are built in pieces, and only a few at a time, so that they neither
 * block the event loop nor use much memory.
 */

import { fewPerOwner } from '../../base/few-at-a-time.ts';
import { JsonText } from '../../base/go-json.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import type { Stream } from './stream.ts';
import type { StreamStateInfo } from './stream-info.ts';
import { SubjectsJson } from './subjects-json.ts';

/** Deleted sequences told at most. */
const deletedMax = 1_000_000;
const responsesAtOnce = 4;
/** For all of a server. */
const longResponses = fewPerOwner(responsesAtOnce);

/** Subjects from `offset` on; resolves with how many there are in all. */
export function addSubjects(
  stream: Stream,
  state: StreamStateInfo,
  filter: string,
  offset: number,
  limit: number,
): Promise<number> {
  return longResponses(stream.account.js).run(async () => {
    const json = new SubjectsJson();
    const total = await stream.store.subjects(filter, {
      offset,
      limit,
      visit: (buffer, start, end, msgs) => json.add(buffer, start, end, msgs),
    });
    if (json.size > 0) state.subjects = json.end();
    return total;
  });
}

/** A stream in a file that never had a message counts 0 as deleted when it is asked for details, as in nats-server. */
export async function addDeleted(stream: Stream, state: StreamStateInfo): Promise<void> {
  const isNew = state.first_seq + state.last_seq === 0 && !stream.beginsGiven;
  if (isNew && stream.store.storage === 'file') {
    state.num_deleted = 1;
    state.deleted = new JsonText('[0]');
  } else if (state.num_deleted !== undefined) {
    state.deleted = await longResponses(stream.account.js).run(() => deletedJson(stream));
  }
}

async function deletedJson(stream: Stream): Promise<JsonText | undefined> {
  const turns = turnsOfAccount(stream.account);
  const pieces: string[] = [];
  let next = 1;
  for (let count = 0; count < deletedMax;) {
    const piece: number[] = [];
    const max = Math.min(turns.share, deletedMax - count);
    stream.store.deletedRanges((first, last) => {
      for (let at = first; at <= last && piece.length < max; at++) piece.push(at);
      return piece.length < max;
    }, next);
    if (piece.length > 0) pieces.push(piece.join());
    if (piece.length < max) break;
    count += max;
    next = (piece[max - 1] as number) + 1;
    await turns.next();
  }
  return pieces.length === 0 ? undefined : new JsonText(`[${pieces.join()}]`);
}
