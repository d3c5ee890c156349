/** Tells streams that hold the present value of each subject from those that hold a log, and checks a log's limit per subject. */
import { countOf, type Json, objectOf } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { bucketPrefixes } from '../../stream-names.ts';
import { entriesOf } from '../converted-archive.ts';

/** The longest history of a key-value bucket. */
const historyMax = 64;

/**
 * Whether a message replaces earlier ones of its subject, so that a saved one must not follow a newer one. It does not depend on the
 * messages in the stream, so a repeated command decides alike. `config` is that of the stream.
 */
export async function isKeyed({ stream, folder }: Target, config: Json): Promise<boolean> {
  const limit = countOf(config.max_msgs_per_subject);
  if (limit > 0 && limit <= (config.retention === 'limits' ? historyMax : 1)) return true;
  if (config.allow_rollup_hdrs !== true) return false;
  if (Object.values(bucketPrefixes).some((prefix) => stream.startsWith(prefix))) return true;
  for await (const entries of entriesOf(folder)) {
    if (entries.some((one) => one.sequence > 0 && headerValue(one.header, 'Nats-Rollup')))
      return true;
  }
  return false;
}

/** Throws if the saved messages of a subject would push out its newer ones, or be refused. */
export async function checkRoomPerSubject(target: Target, config: Json): Promise<void> {
  const limit = countOf(config.max_msgs_per_subject);
  if (limit === 0) return;
  const totals = await presentCounts(target);
  let needed = 0;
  for await (const entries of entriesOf(target.folder)) {
    for (const { name } of entries.filter(({ sequence }) => sequence > 0)) {
      const subject = utf8FromLatin1(name);
      const total = (totals.get(subject) ?? 0) + 1;
      totals.set(subject, total);
      needed = Math.max(needed, total);
    }
  }
  if (needed > limit)
    throw new Error(
      `the saved messages do not fit beside the new ones: raise its max_msgs_per_subject to at least ${needed}`,
    );
}

/** The number of messages of each subject. */
export async function presentCounts({ login, stream }: Target): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (let offset = 0; ;) {
    const request = { subjects_filter: '>', offset };
    const { state, total } = await login.insist(`STREAM.INFO.${stream}`, request);
    const page = Object.entries(objectOf(objectOf(state).subjects));
    for (const [subject, count] of page) counts.set(subject, countOf(count));
    offset += page.length;
    if (page.length === 0 || offset >= countOf(total)) return counts;
  }
}
