/** A copy leaves the quarantine when it is restored. So a receipt says what it has brought, and a repeated command compares that. */
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { askLeader } from '../backup/restored-stream.ts';
import { keepersOf, labelOf, type NamedStream, surveyServers } from '../client/named-stream.ts';
import { settledDeliveries, unsettledRemovals } from './append/earlier-carriers.ts';

/** Messages that consumers have removed count too. */
const doneIn = (named: NamedStream, { config }: Json): Promise<number> | number =>
  objectOf(config).retention === 'limits' ? 0 : settledDeliveries(named);

const infoOf = ({ login, stream }: NamedStream): Promise<Json> =>
  login.insist(`STREAM.INFO.${stream}`);

/** In this order, a message that is done meanwhile is not counted twice. */
export async function noteTaken(named: NamedStream, info: Json): Promise<void> {
  const done = await doneIn(named, info);
  const { messages, last_seq } = objectOf((await infoOf(named)).state);
  const receipt = `held ${done + countOf(messages)} ${countOf(last_seq)} ${countOf(messages)}`;
  await surveyServers(named, await keepersOf(named), 'keep_receipt', receipt);
}

export async function checkTaken(named: NamedStream, receipts: readonly string[]): Promise<void> {
  const [, total, last, held] = receipts.find((one) => one.startsWith('held '))?.split(' ') ?? [];
  if (total === undefined) return;
  const info = await infoOf(named);
  const counted = await askLeader(named, info, { action: 'count', through: Number(last) });
  const state = objectOf((await infoOf(named)).state);
  const kept = countOf((counted ?? state).messages);
  if (kept >= Number(held)) return;
  // The consumers may have done newer messages in their place.
  const done = await doneIn(named, info);
  const isPurged = unsettledRemovals(state, done) > Number(last) - Number(total);
  if (kept + done >= Number(total) && !isPurged) return;
  throw new Error(
    `an earlier command has restored ${labelOf(named)}, but messages have been removed from it since, and nothing was changed\nAdd them from a backup with --backup <dir> --append.`,
  );
}
