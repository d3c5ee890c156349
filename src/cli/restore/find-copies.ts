/** Asks all servers which copies of a stream their quarantines have. */
import { listOf } from '../../base/foreign-json.ts';
import { decodeCopy } from '../../jetstream/recovery/recovery-protocol.ts';
import { digits } from '../../monitor/findings/wording.ts';
import { type NamedStream, serversOf, surveyServers } from '../client/named-stream.ts';
import { timeText } from '../offload/list-streams.ts';
import { tableLines } from '../table-lines.ts';
import { say, withProgress } from '../terminal.ts';
import type { FoundCopy } from './choose-copy.ts';

export interface FoundCopies {
  readonly copies: readonly FoundCopy[];
  /** The server on which an earlier command has begun to restore the stream. */
  readonly arrivingOn: string | undefined;
}

export async function findCopies(named: NamedStream): Promise<FoundCopies> {
  const { responses, failures } = await withProgress('Asking the servers', async () =>
    surveyServers(named, await serversOf(named), 'copies'),
  );
  for (const failure of failures) say(`Warning: ${failure}`);
  if (failures.length > 0) say('A server that was not asked may have a later copy of the stream.');
  return {
    copies: responses.flatMap(({ server, json }) =>
      listOf(json.copies).map((copy) => ({ ...decodeCopy(copy), server })),
    ),
    arrivingOn: responses.find(({ json }) => json.isArriving === true)?.server,
  };
}

export function printCopies(copies: readonly FoundCopy[]): void {
  const rows = copies.map(({ server, deletedMs, messages, lastSequence, entry, error }) => [
    server,
    deletedMs > 0 ? timeText(deletedMs) : '-',
    ...(lastSequence > 0 ? [digits(messages), String(lastSequence)] : ['?', '?']),
    error === '' ? entry : `${entry} (${error})`,
  ]);
  for (const line of tableLines([['SERVER', 'DELETED', 'MESSAGES', 'LAST', 'ENTRY'], ...rows]))
    say(line);
}
