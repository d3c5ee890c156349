/** A copy leaves the quarantine when it is restored. So a receipt says what it has brought, and a repeated command compares that. */
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { keepersOf, labelOf, type NamedStream, surveyServers } from '../client/named-stream.ts';
import { settledDeliveries } from './append/earlier-carriers.ts';

/** Messages that consumers have removed count too. `info` is that of the stream. */
async function totalOf(named: NamedStream, { config, state }: Json, through: number) {
  const { first_seq, messages } = objectOf(state);
  const done = objectOf(config).retention === 'limits' ? 0 : await settledDeliveries(named);
  return done + (countOf(first_seq) > through ? 0 : countOf(messages));
}

export async function noteTaken(named: NamedStream, info: Json): Promise<void> {
  const last = countOf(objectOf(info.state).last_seq);
  const receipt = `held ${await totalOf(named, info, last)} ${last}`;
  await surveyServers(named, await keepersOf(named), 'keep_receipt', receipt);
}

export async function checkTaken(named: NamedStream, receipts: readonly string[]): Promise<void> {
  const [, total, last] = receipts.find((one) => one.startsWith('held '))?.split(' ') ?? [];
  if (total === undefined) return;
  const info = await named.login.insist(`STREAM.INFO.${named.stream}`);
  if ((await totalOf(named, info, Number(last))) >= Number(total)) return;
  throw new Error(
    `an earlier command has restored ${labelOf(named)}, but messages have been removed from it since, and nothing was changed\nAdd them from a backup with --backup <dir> --append.`,
  );
}
