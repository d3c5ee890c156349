/** Finds out what the stream that has the name of a saved one has to do with the backup. */
import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { gapEndMin } from '../../jetstream/stream/sequence-gap.ts';
import { hasQueueCarrier, isMqttStream } from '../restore/mqtt-streams.ts';
import { isUnused } from '../restore/unused-stream.ts';
import { findOnServers, type Receipt, type Receipts } from './restore-receipts.ts';
import { keptBeforeGap, type Target } from './restored-stream.ts';
import { readContents, readDescription, type SavedContents } from './saved-contents.ts';

export type Relation =
  | 'absent'
  /** It never had a message. */
  | 'unused'
  /** It is the saved stream, or was restored from the backup. */
  | 'same'
  /** It was restored from an older backup, and has never had the last saved messages. */
  | 'earlier'
  /** The saved messages were added to it. */
  | 'appended'
  /** It has no saved message, but it is older than the backup. So it is probably the saved stream, which has removed them since. */
  | 'older'
  | 'other'
  /** It does not respond, or its backup is damaged. Both are reported later. */
  | 'unknown';

export interface Evidence {
  readonly receipts: Receipts;
  /** When the backup began. */
  readonly backupMs: number;
  /** A stream that never had a message passes for a saved one that never had one either. */
  readonly keepsUnused: boolean;
}

const relations: Record<Receipt, Relation> = {
  restored: 'same',
  appended: 'appended',
  refused: 'other',
};

export function relationOf(target: Target, evidence: Evidence): Promise<Relation> {
  return examine(target, evidence).catch(() => 'unknown');
}

async function examine(target: Target, evidence: Evidence): Promise<Relation> {
  const { login, stream, folder } = target;
  const info = await login.streamInfo(stream);
  if (info === undefined) return 'absent';
  const outcome = evidence.receipts.find(target, info);
  if (outcome !== undefined) return relations[outcome];
  if (isUnused(info))
    return evidence.keepsUnused && isUnused(await readDescription(folder)) ? 'same' : 'unused';
  const state = objectOf(info.state);
  const saved = await readContents(folder, countOf(state.first_seq));
  const isShared = sharesMessage(saved, state);
  const isEarlier = isShared && (await endsEarly(target, info, saved));
  if (isShared && !isEarlier) return 'same';
  const recorded = await findOnServers(target, info);
  if (recorded !== undefined) return relations[recorded];
  if (isEarlier) return 'earlier';
  if (countOf(state.last_seq) < saved.lastSequence) return 'other';
  if (Date.parse(textOf(info.created)) < evidence.backupMs) return 'older';
  if (!isMqttStream(stream) || (await hasQueueCarrier(target, info))) return 'other';
  // The consumers of sessions have random names.
  const consumers = await login.whenAvailable(() => login.consumerInfos(stream));
  return consumers.some(
    ({ name }) => /^\w+$/.test(textOf(name)) && saved.consumers.has(textOf(name)),
  )
    ? 'same'
    : 'other';
}

/** Whether a restore has made the stream after the backup, and its gap has taken the place of the last saved messages. */
async function endsEarly(
  target: Target,
  info: Json,
  { lastSequence, lastTimeMs, messages }: SavedContents,
): Promise<boolean> {
  const isYounger = Date.parse(textOf(info.created)) > lastTimeMs;
  const kept = isYounger ? await keptBeforeGap(target, info, lastSequence) : undefined;
  if (kept === undefined || kept.messages >= messages) return false;
  const next = await target.login.message(target.stream, { seq: lastSequence, next_by_subj: '>' });
  return next === undefined || Date.parse(textOf(next.time)) > Date.parse(textOf(info.created));
}

export async function holdsSavedMessage({ login, stream, folder }: Target): Promise<boolean> {
  const state = objectOf((await login.streamInfo(stream))?.state);
  return sharesMessage(await readContents(folder, countOf(state.first_seq)), state);
}

/** Whether its first or its last message has the sequence and the time of a saved one. */
function sharesMessage(saved: SavedContents, state: Json): boolean {
  const [firstMs, lastMs] = [Date.parse(textOf(state.first_ts)), Date.parse(textOf(state.last_ts))];
  // A gap keeps the time of the last message.
  const endsAlike = state.last_seq === saved.lastSequence || countOf(state.last_seq) >= gapEndMin;
  if (endsAlike && lastMs > 0 && lastMs === saved.lastTimeMs) return true;
  if (countOf(state.messages) === 0 || countOf(state.first_seq) > saved.lastSequence) return false;
  if (saved.listsMessages || saved.sampleTimeMs !== undefined)
    return firstMs === saved.sampleTimeMs;
  return firstMs <= saved.lastTimeMs;
}
