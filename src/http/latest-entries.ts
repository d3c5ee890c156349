/** Lists what a bucket holds: the keys of a key-value bucket, or the objects of an object store. */
import { workTurns } from '../platform/work-turns.ts';
import { type Call, jsonType } from './call.ts';
import { badRequest, HttpError } from './http-error.ts';
import type { Position } from './jetstream-api.ts';
import type { Message } from './message.ts';
import { batchMax, timeoutMs } from './parameters.ts';
import { StreamReader } from './stream-reader.ts';

const pieceBytes = 32 * 1024;
const listBytesMax = 8 * 1024 * 1024;

export interface Listing {
  readonly stream: string;
  readonly filter: string;
  readonly headersOnly: boolean;
  /** The error for a list that is too long. */
  readonly tooLong: string;
  /** The JSON text of an entry. Undefined: the message says that the entry is deleted. */
  encode(message: Message, position: Position): string | undefined;
}

/** The JSON text for the latest message of each subject. */
export async function readLatest(call: Call, listing: Listing): Promise<string[]> {
  const reader = new StreamReader(call, listing.stream);
  try {
    const { filter, headersOnly } = listing;
    await reader.open(filter, { deliver_policy: 'last_per_subject', headers_only: headersOnly });
    return await readAll(call, reader, listing);
  } finally {
    reader.close();
  }
}

async function readAll(call: Call, reader: StreamReader, listing: Listing): Promise<string[]> {
  const { clock } = call.client.connection.host;
  const deadlineMs = clock.monotonicMs() + timeoutMs.max;
  const entries = new Map<string, string>();
  let bytes = 0;
  for (let left = reader.pendingAtStart; left > 0;) {
    if (clock.monotonicMs() > deadlineMs) throw new HttpError(504, 'the list took too long');
    const batch = Math.min(left, batchMax);
    // If nothing comes, the remaining entries have been removed meanwhile.
    left = 0;
    await reader.read((message, position) => {
      left = position.pending;
      const json = listing.encode(message, position);
      bytes += (json?.length ?? 0) - (entries.get(message.subject)?.length ?? 0);
      entries.delete(message.subject);
      if (json !== undefined) entries.set(message.subject, json);
    }, batch);
    if (bytes > listBytesMax) throw badRequest(listing.tooLong);
  }
  return [...entries.values()];
}

/** A long list is written in pieces, so that other clients are served meanwhile. */
export async function sendList(call: Call, entries: readonly string[]): Promise<void> {
  const { exchange, client } = call;
  exchange.begin(200, [...call.headers, ...jsonType]);
  let piece = '[';
  let separator = '';
  for (const json of entries) {
    piece += separator + json;
    separator = ',';
    if (piece.length < pieceBytes) continue;
    exchange.write(piece);
    piece = '';
    await workTurns(client.connection.host.flushQueue.scheduler).next();
  }
  exchange.end(`${piece}]`);
}
