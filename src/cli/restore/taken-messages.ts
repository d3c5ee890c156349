/** A copy leaves the quarantine when it is restored. So a receipt says what it has brought, and a repeated command compares that. */
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { keepersOf, labelOf, type NamedStream, surveyServers } from '../client/named-stream.ts';
import { settledDeliveries } from './append/earlier-carriers.ts';

/** Messages that consumers have removed count too. */
const doneIn = (named: NamedStream, { config }: Json): Promise<number> | number =>
  objectOf(config).retention === 'limits' ? 0 : settledDeliveries(named);

const infoOf = ({ login, stream }: NamedStream): Promise<Json> =>
  login.insist(`STREAM.INFO.${stream}`);

/** In this order, a message that is done meanwhile is not counted twice. */
export async function noteTaken(named: NamedStream, info: Json): Promise<void> {
  const done = await doneIn(named, info);
  const { messages, last_seq } = objectOf((await infoOf(named)).state);
  const receipt = `held ${done + countOf(messages)} ${countOf(last_seq)}`;
  await surveyServers(named, await keepersOf(named), 'keep_receipt', receipt);
}

export async function checkTaken(named: NamedStream, receipts: readonly string[]): Promise<void> {
  const [, total, last] = receipts.find((one) => one.startsWith('held '))?.split(' ') ?? [];
  if (total === undefined) return;
  const info = await infoOf(named);
  const { first_seq, messages } = objectOf(info.state);
  const kept = countOf(first_seq) > Number(last) ? 0 : countOf(messages);
  if (kept + (await doneIn(named, info)) >= Number(total)) return;
  throw new Error(
    `an earlier command has restored ${labelOf(named)}, but messages have been removed from it since, and nothing was changed\nAdd them from a backup with --backup <dir> --append.`,
  );
}
