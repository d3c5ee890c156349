/** Sends the chunks of an object as the body of a response, as fast as the caller takes them. */
import { createHash } from 'node:crypto';
import type { HeaderList } from '../../transport/http/api/exchange.ts';
import type { Call } from '../call.ts';
import { callerGone, HttpError } from '../http-error.ts';
import { batchMax } from '../parameters.ts';
import { StreamReader } from '../stream-reader.ts';
import { chunkSubject, encodeDigest, type ObjectRecord, streamOf } from './object-record.ts';

/** Reads that fail in a row before the download does. */
const failuresMax = 3;
/** A slow reader holds no messages back, and the system reports progress only when it has taken megabytes. */
const writeMs = 5 * 60_000;

/** The last chunk is sent only if the digest is right. So a caller that gets all of `Content-Length` has the right bytes. */
export async function sendObject(
  call: Call,
  bucket: string,
  record: ObjectRecord,
  headers: HeaderList,
): Promise<void> {
  const { exchange } = call;
  exchange.writeMsMin = writeMs;
  const hash = createHash('sha256');
  let size = 0;
  let held: Buffer | undefined;
  for await (const chunk of readChunks(call, bucket, record)) {
    hash.update(chunk);
    size += chunk.length;
    if (chunk.length === 0 || size > record.size) continue;
    if (held !== undefined) {
      if (!exchange.hasBegun) exchange.begin(200, headers);
      exchange.writeAndGiveBack(held);
      await exchange.drained();
    }
    if (exchange.isOver) throw callerGone();
    held = chunk;
  }
  // Some clients leave out the padding.
  const isIntact = [record.digest, `${record.digest}=`].includes(encodeDigest(hash.digest()));
  if (size !== record.size || !isIntact)
    throw new HttpError(502, 'the chunks of the object do not match its digest');
  if (!exchange.hasBegun) exchange.begin(200, headers);
  exchange.end(held);
}

/** If its consumer is lost, by a failover or because the caller was slow, it goes on with a new one. */
async function* readChunks(
  call: Call,
  bucket: string,
  { id, chunks }: ObjectRecord,
): AsyncGenerator<Buffer> {
  const reader = new StreamReader(call, streamOf(bucket));
  let [left, next, failures, isOpen] = [chunks, 1, 0, false];
  try {
    while (left > 0) {
      const batch: Buffer[] = [];
      try {
        const start = { deliver_policy: 'by_start_sequence', opt_start_seq: next };
        if (!isOpen) await reader.open(chunkSubject(bucket, id), start);
        isOpen = true;
        await reader.read(
          ({ payload }, { streamSequence }) => {
            batch.push(payload);
            next = streamSequence + 1;
          },
          Math.min(left, batchMax),
        );
      } catch (error) {
        if (!mayPass(call, error) || ++failures > failuresMax) throw error;
        isOpen = false;
      }
      if (batch.length > 0) failures = 0;
      else if (isOpen) throw new HttpError(502, 'chunks of the object are missing');
      left -= batch.length;
      yield* batch;
    }
  } finally {
    reader.close();
  }
}

function mayPass({ exchange, client }: Call, error: unknown): boolean {
  if (!(error instanceof HttpError) || exchange.isOver || client.closed) return false;
  return [409, 503, 504].includes(error.status);
}
