/** Finds out why saved messages cannot be added to a stream without changing or doubling some. It changes nothing. */
import { type Json, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import { isCarrierOf } from '../../../jetstream/config/carriers.ts';
import { parseSourceHeader, sourceHeaderName } from '../../../jetstream/sourcing/source-header.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import { matchesSubject } from '../../../subject/match.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { restoreCommandOf, type Target } from '../../backup/restored-stream.ts';
import { readDescription } from '../../backup/saved-contents.ts';
import { entriesOf } from '../converted-archive.ts';
import { preimagesOf } from './subject-preimages.ts';

export const refusal = (target: Target, reason: string): Error =>
  new Error(
    `the saved messages cannot be added, because ${reason}: restore a copy with "${restoreCommandOf(target)} --as <name>"`,
  );

/** `live` is the configuration of the stream. `publishes`: the messages are to come through its subjects. */
export async function checkAddable(target: Target, live: Json, publishes: boolean): Promise<void> {
  const origins = listOf(live.sources)
    .map((one) => textOf(objectOf(one).name))
    .filter((name) => !isCarrierOf(target.stream, name));
  const { config: saved } = await readDescription(target.folder);
  const reason = reasonOfConfigs(live, saved, origins.length > 0);
  if (reason !== undefined) throw refusal(target, reason);
  if (origins.length === 0 && !live.subject_transform) return;
  const preimageOf = preimagesOf(live);
  const subjects = listOf(live.subjects).map((one) => wireSubject(textOf(one)));
  const reasonOf = (entry: ArchiveEntry): string | undefined => {
    const origin = originAmong(origins, entry);
    if (origin !== undefined)
      return `some are from its source ${origin}, and it may have copied these again`;
    const subject = preimageOf(entry.name);
    if (
      subject !== undefined &&
      (!publishes || subjects.some((one) => matchesSubject(one, subject)))
    )
      return undefined;
    return `the stream would store no message under the subject ${utf8FromLatin1(entry.name)}`;
  };
  for await (const entries of entriesOf(target.folder)) {
    for (const entry of entries) {
      const found = entry.sequence > 0 ? reasonOf(entry) : undefined;
      if (found !== undefined) throw refusal(target, found);
    }
  }
}

function reasonOfConfigs(live: Json, saved: Json, hasSources: boolean): string | undefined {
  if (live.mirror) return 'a mirror has only the messages of its origin';
  if (live.sealed) return 'the stream is sealed';
  if (live.allow_msg_schedules || saved.allow_msg_schedules)
    return 'a schedule could fire twice, or replace a newer one';
  if (Boolean(live.allow_msg_counter) !== Boolean(saved.allow_msg_counter))
    return 'only one of the two streams has counters';
  if (hasSources && live.allow_msg_counter)
    return 'the saved totals include those of its sources, which it has counted again';
  if (hasSources && saved.mirror) return 'they are from a mirror, and may come from a source too';
  return undefined;
}

/** The header has a hash behind the name of an origin in another account, or with a consumer of its own. */
function originAmong(origins: readonly string[], { header }: ArchiveEntry): string | undefined {
  const from = parseSourceHeader(headerValue(header, sourceHeaderName) ?? '')?.stream;
  return origins.find((name) => from === name || from?.startsWith(`${name}:`));
}
