/** The bytes of a block as a value, which can move to another thread, and how to get the records from them there. */
import { asBuffer, freeMemory } from '../../base/free-memory.ts';
import { checkRecord, HighwayKey } from '../../codec/highway-hash.ts';
import type { Turns } from '../../platform/work-turns.ts';
import { isCompressedBlock } from '../format/block-compression.ts';
import { type BlockSecret, BlockStream } from '../format/block-stream.ts';
import { storeSizes } from '../sizes.ts';
import { decodeBlockFile } from './block-file.ts';
import { hasWrongLength, type Span } from './length-sums.ts';
import {
  kindAt,
  plausibleAt,
  type RecordMemory,
  recordKinds,
  sequenceAt,
  sizeAt,
  viewOf,
} from './record.ts';

export interface BlockCopy {
  /** They belong to the receiver. They are those of the file, so they may be compressed. */
  readonly bytes: Uint8Array;
  /** Where they begin in the file. A record begins there. */
  readonly position: number;
  readonly secret: BlockSecret | undefined;
  /** The key of the records' checksums. Undefined: they were checked, and have none any more. */
  readonly checksumKey: Uint8Array | undefined;
  /** The sums of the lengths in the file. Undefined: the records were checked against them. */
  readonly spans?: readonly Span[];
  /** The messages that the stream had when the read began, as pairs of a first and a last sequence. */
  readonly live: Float64Array;
}

/** The same with the plain records, which are intact. */
export interface OpenCopy extends Pick<BlockCopy, 'checksumKey' | 'live'> {
  readonly records: Buffer;
}

/** The bytes are damaged, or lack a live message. Only the store can find out what is lost. */
export class UnreadableBlockError extends Error {}

/** `isLive` is false for a removed message, and for a record that is no message. */
export type RecordVisit = (records: RecordMemory, at: number, isLive: boolean) => void;

/** Decrypts and decompresses the bytes, and checks every record. It uses up `copy.bytes`. */
export async function openCopy(copy: BlockCopy, turns: Turns): Promise<OpenCopy> {
  const records = await decode(copy, turns);
  const key = copy.checksumKey && new HighwayKey(asBuffer(copy.checksumKey));
  const view = viewOf(records);
  for (
    let at = 0, pauseAt = storeSizes.offloadPieceBytes;
    at < records.length;
    at += sizeAt(view, at)
  ) {
    if (
      !plausibleAt(view, at, records.length) ||
      (key && !checkRecord(key, records, at, sizeAt(view, at)))
    )
      throw new UnreadableBlockError('a block is damaged on disk');
    if (at < pauseAt) continue;
    pauseAt = at + storeSizes.offloadPieceBytes;
    await turns.next();
  }
  if (hasWrongLength(copy.spans ?? [], { view, start: copy.position, used: records.length }))
    throw new UnreadableBlockError('a length in a block is damaged on disk');
  const open = { records, checksumKey: copy.checksumKey, live: copy.live };
  await eachRecord(open, turns, () => {});
  return open;
}

async function decode({ bytes, position, secret }: BlockCopy, turns: Turns): Promise<Buffer> {
  const file = asBuffer(bytes);
  const cipher =
    secret && new BlockStream(secret.cipher, asBuffer(secret.key), asBuffer(secret.nonce));
  for (let at = 0; cipher !== undefined && at < file.length; at += storeSizes.offloadPieceBytes) {
    cipher.apply(file.subarray(at, at + storeSizes.offloadPieceBytes), position + at);
    await turns.next();
  }
  if (position > 0 || !isCompressedBlock(file)) return file;
  const { plain, complete } = await decodeBlockFile(file, turns);
  freeMemory(file);
  if (!complete) throw new UnreadableBlockError('a compressed block is damaged on disk');
  return plain;
}

/** Rejects with an `UnreadableBlockError` if a live message has no record. */
export async function eachRecord(
  { records: buffer, live }: OpenCopy,
  turns: Turns,
  visit: RecordVisit,
): Promise<void> {
  const view = viewOf(buffer);
  const records = { buffer, view };
  let [range, wanted] = [0, live[0]];
  for (
    let at = 0, pauseAt = storeSizes.offloadPieceBytes;
    at < buffer.length;
    at += sizeAt(view, at)
  ) {
    const isLive = kindAt(view, at) === recordKinds.message && sequenceAt(view, at) === wanted;
    if (isLive) wanted = wanted === live[range + 1] ? live[(range += 2)] : wanted! + 1;
    visit(records, at, isLive);
    if (at < pauseAt) continue;
    pauseAt = at + storeSizes.offloadPieceBytes;
    await turns.next();
  }
  if (wanted !== undefined) throw new UnreadableBlockError(`message ${wanted} is damaged on disk`);
}
