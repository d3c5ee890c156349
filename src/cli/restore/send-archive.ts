/** Sends the backup of one stream to the servers, which create the stream when they have all of it. */
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { countOf, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { gapMark } from '../../jetstream/stream/sequence-gap.ts';
import { sizeText } from '../../monitor/findings/wording.ts';
import { archiveIn, descriptionName } from '../backup/saved-contents.ts';
import { checked } from '../client/client-errors.ts';
import { parseExactly } from '../client/exact-json.ts';
import type { Login } from '../client/login.ts';
import type { Source } from './bring-stream.ts';
import { type Conversion, convertArchive } from './converted-archive.ts';

const chunkBytesMax = 128 << 10;
/** After the last chunk, the servers are expected to be at least this fast. */
const slowest = { bytesPerMs: 2000, messagesPerMs: 10, msPerConsumer: 100 } as const;
const lastChunkMsMax = 3_600_000;

/** `leavesGap`: the stream is to continue after sequences that its clients cannot know (jetstream/stream/sequence-gap.ts). */
export function archiveSource(folder: string, conversion?: Conversion, leavesGap = false): Source {
  return async ({ login, stream, replicas }, onProgress) => {
    const saved = parseExactly(await readFile(join(folder, descriptionName)));
    const config = conversion?.config(objectOf(saved.config)) ?? objectOf(saved.config);
    const state = objectOf(saved.state);
    if (leavesGap) state.last_ts = gapMark;
    config.num_replicas = replicas ?? config.num_replicas;
    const archive = await archiveIn(folder);
    const { size } = await stat(archive);
    const { info } = await login.connected();
    const highWaterMark = Math.min(chunkBytesMax, info?.max_payload ?? chunkBytesMax);
    const { deliver_subject } = await login.api(`STREAM.RESTORE.${stream}`, { config, state });
    const subject = textOf(deliver_subject);
    let sent = 0;
    const pieces: AsyncIterable<Buffer> = conversion
      ? convertArchive(folder, conversion)
      : createReadStream(archive, { highWaterMark });
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += highWaterMark)
        checkResponse(await login.request(subject, piece.subarray(at, at + highWaterMark)));
      sent += piece.length;
      onProgress(`${Math.min(100, Math.floor((100 * sent) / size))} % of ${sizeText(size)}`);
    }
    onProgress('waiting for the replicas and consumers');
    checkResponse(await login.request(subject, '', lastChunkMs(login, state)));
  };
}

/** An older nats-server refuses a chunk with a line of text. */
function checkResponse(response: Buffer): void {
  const text = response.toString();
  if (text.startsWith('-ERR')) throw new Error(text.slice('-ERR'.length).trim());
  checked(parseObject(text) ?? {});
}

function lastChunkMs({ timeoutMs }: Login, state: Json): number {
  const workMs =
    countOf(state.bytes) / slowest.bytesPerMs +
    countOf(state.messages) / slowest.messagesPerMs +
    countOf(state.consumer_count) * slowest.msPerConsumer;
  return Math.ceil(Math.min(lastChunkMsMax, 2 * timeoutMs + workMs));
}
