/** Asks all servers which copies of a stream their quarantines have. */

import { listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { type CopyReport, copyReport } from '../../jetstream/replication/check/copy-report.ts';
import { digits } from '../../monitor/findings/wording.ts';
import { type NamedStream, receiptsIn, serversOf, surveyServers } from '../client/named-stream.ts';
import { timeText } from '../offload/list-streams.ts';
import { bucketStreamsOf, meantStream } from '../stream-names.ts';
import { tableLines } from '../table-lines.ts';
import { say, withProgress } from '../terminal.ts';

export interface FoundCopies {
  readonly copies: readonly CopyReport[];
  /** The server on which an earlier command has begun to restore the stream. */
  readonly arrivingOn: string | undefined;
  /** The entry of the quarantine from which the stream that exists was restored. */
  readonly restoredFrom: string | undefined;
  /** Those of the stream that exists. */
  readonly receipts: readonly string[];
  readonly failures: readonly string[];
}

export async function findCopies(named: NamedStream): Promise<FoundCopies> {
  const { responses, failures } = await withProgress('Asking the servers', async () =>
    surveyServers(named, await serversOf(named), 'copies'),
  );
  return {
    copies: responses.flatMap(({ server, json }) =>
      listOf(json.copies).map((copy) => copyReport(server, objectOf(copy))),
    ),
    arrivingOn: responses.find(({ json }) => json.isArriving === true)?.server,
    restoredFrom: responses.map(({ json }) => textOf(json.restoredFrom)).find(Boolean),
    receipts: receiptsIn(responses),
    failures,
  };
}

export interface Located extends FoundCopies {
  readonly stream: string;
  /** The servers have the stream or a copy of it. */
  readonly isKnown: boolean;
}

/** The same for a name that may be that of a bucket. It warns of servers that did not respond. */
export async function locateCopies({ login, stream: name }: NamedStream): Promise<Located> {
  const locate = async (stream: string): Promise<Located> => {
    const found = await findCopies({ login, stream });
    const isKnown =
      found.copies.length > 0 ||
      found.arrivingOn !== undefined ||
      (await login.streamInfo(stream).then(Boolean, () => true));
    return { ...found, stream, isKnown };
  };
  const exact = await locate(name);
  const buckets = exact.isKnown ? [] : await Promise.all(bucketStreamsOf(name).map(locate));
  const meant = meantStream(
    name,
    buckets.filter((one) => one.isKnown).map((one) => one.stream),
  );
  const found = buckets.find(({ stream }) => stream === meant) ?? exact;
  for (const failure of found.failures) say(`Warning: ${failure}`);
  if (found.failures.length > 0)
    say('A server that was not asked may have a later copy of the stream.');
  return found;
}

export function printCopies(copies: readonly CopyReport[]): void {
  const rows = copies.map(({ server, deletedMs, messages, lastSequence, entry, error }) => [
    server,
    deletedMs > 0 ? timeText(deletedMs) : '-',
    ...(lastSequence > 0 ? [digits(messages), String(lastSequence)] : ['?', '?']),
    error === '' ? entry : `${entry} (${error})`,
  ]);
  for (const line of tableLines([['SERVER', 'DELETED', 'MESSAGES', 'LAST', 'ENTRY'], ...rows]))
    say(line);
}
