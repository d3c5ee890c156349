/**
 * S2's framed streams: the identifier, then chunks of one type byte and a length of three bytes.
 * Chunks with data carry the masked CRC-32C of what they hold. Snappy's streams, which differ in the
 * identifier and the extent of blocks, are read too.
 */
import { copyToMemory, giveBackMemory, takeMemory } from '../base/reused-memory.ts';
import { ByteQueue } from './byte-queue.ts';
import { crc32c } from './crc32c.ts';
import {
  decodedLength,
  decodeS2Block,
  encodeS2Block,
  encodeSnappyBlock,
  S2Error,
  s2EncodedBytesMax,
  snappyBlockBytesMax,
} from './s2-block.ts';
import { encodeS2BlockThoroughly } from './s2-thorough.ts';

/** Every S2 stream begins with these bytes. */
export const s2StreamIdentifier: Buffer = Buffer.from('\xff\x06\x00\x00S2sTwO', 'latin1');
const identifierSnappy = Buffer.from('\xff\x06\x00\x00sNaPpY', 'latin1');
const chunks = { compressed: 0x00, stored: 0x01, firstSkippable: 0x80, identifier: 0xff };
/** The default chunk size of the Go implementation. */
const chunkBytes = 1 << 20;
/** The largest chunk that the Go implementation accepts. */
const chunkBytesMax = 4 << 20;
const checksumBytes = 4;

function maskedCrc(bytes: Uint8Array): number {
  const c = crc32c(bytes);
  return (((c >>> 15) | (c << 17)) + 0xa282ead8) >>> 0;
}

export function encodeS2Stream(input: Uint8Array): Buffer {
  return encodeStream(input, s2StreamIdentifier, chunkBytes, encodeS2Block);
}

/** A stream that every reader of Snappy's framing format understands. */
export function encodeSnappyStream(input: Uint8Array): Buffer {
  return encodeStream(input, identifierSnappy, snappyBlockBytesMax, encodeSnappyBlock);
}

/** Encodes at most 4 MiB as one chunk, for callers that write a stream piece by piece. */
export function encodeS2Chunk(bytes: Uint8Array): [head: Buffer, body: Uint8Array] {
  return encodeChunk(bytes, encodeS2Block);
}

const headBytes = 4;
const storedHeadBytes = headBytes + checksumBytes;

/** How links write; `s2_uncompressed` only frames. */
export type S2Mode = 's2_uncompressed' | 's2_fast' | 's2_better' | 's2_best';

/**
 * For a 64 KiB flush of JSON, fast compresses to 29 % at 360 MB/s, better to 25 % at 45 MB/s, and best to 22 % at
 * 33 MB/s.
 */
const encoders: Record<Exclude<S2Mode, 's2_uncompressed'>, EncodeBlock> = {
  s2_fast: encodeS2Block,
  s2_better: (bytes) => encodeS2BlockThoroughly(bytes, 3),
  s2_best: (bytes) => encodeS2BlockThoroughly(bytes, 16),
};

/** A stream in one piece, for links that send many small ones. The caller may give it back to the pool. */
export function encodeLinkStream(input: Buffer, mode: S2Mode): Buffer {
  const worthwhile = mode !== 's2_uncompressed' && input.length > shortBytes;
  if (input.length > chunkBytes || worthwhile) {
    return encodeStream(
      input,
      s2StreamIdentifier,
      chunkBytes,
      worthwhile ? encoders[mode] : asItIs,
    );
  }
  const stream = takeMemory(s2StreamIdentifier.length + storedHeadBytes + input.length);
  const at = s2StreamIdentifier.copy(stream);
  writeHead(stream, at, chunks.stored, input.length, maskedCrc(input));
  input.copy(stream, at + storedHeadBytes);
  return stream;
}

/** Input of at most this length never gets shorter. */
const shortBytes = 16;
const asItIs: EncodeBlock = (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function writeHead(to: Buffer, at: number, type: number, length: number, crc: number): void {
  to[at] = type;
  to.writeUIntLE(length + checksumBytes, at + 1, 3);
  to.writeUInt32LE(crc, at + headBytes);
}

type EncodeBlock = (bytes: Uint8Array) => Buffer;

function encodeStream(
  input: Uint8Array,
  identifier: Buffer,
  step: number,
  encode: EncodeBlock,
): Buffer {
  if (input.length === 0) return Buffer.alloc(0);
  const parts: Uint8Array[] = [identifier];
  for (let at = 0; at < input.length; at += step) {
    parts.push(...encodeChunk(input.subarray(at, at + step), encode));
  }
  const stream = copyToMemory(parts);
  for (const part of parts) if (part.buffer !== input.buffer) giveBackMemory(part);
  return stream;
}

function encodeChunk(bytes: Uint8Array, encode: EncodeBlock): [Buffer, Uint8Array] {
  const block = encode(bytes);
  // A chunk that hardly got smaller is faster to handle uncompressed.
  const smaller = block.length < bytes.length - (bytes.length >> 5) - 5;
  const body = smaller ? block : bytes;
  if (!smaller && block.buffer !== bytes.buffer) giveBackMemory(block);
  const head = Buffer.allocUnsafe(storedHeadBytes);
  const type = smaller ? chunks.compressed : chunks.stored;
  writeHead(head, 0, type, body.length, maskedCrc(bytes));
  return [head, body];
}

/** Decodes a whole stream; one that becomes longer than `bytesMax` is refused. Throws S2Error. */
export function decodeS2Stream(stream: Uint8Array, bytesMax: number): Buffer {
  const parts: Buffer[] = [];
  const decoder = new S2StreamDecoder((part) => void parts.push(part), bytesMax);
  decoder.push(Buffer.from(stream.buffer, stream.byteOffset, stream.byteLength));
  decoder.finish();
  return Buffer.concat(parts);
}

/** The chunks of a whole stream, with their heads. Throws S2Error where the stream is cut off. */
export function* splitS2Stream(stream: Buffer): Generator<{ position: number; chunk: Buffer }> {
  for (let position = 0, end = 0; position < stream.length; position = end) {
    end = position + headBytes;
    if (end <= stream.length) end += stream.readUIntLE(position + 1, 3);
    if (end > stream.length) throw new S2Error('s2: the stream is cut off');
    yield { position, chunk: stream.subarray(position, end) };
  }
}

/** Lists the chunks with data, without decoding them: where each begins, and how much it holds. Throws S2Error. */
export function* listS2Chunks(stream: Buffer): Generator<{ position: number; size: number }> {
  for (const { position, chunk } of splitS2Stream(stream)) {
    if (chunk[0]! > chunks.stored) continue;
    if (chunk.length < storedHeadBytes) throw new S2Error('s2: corrupt input');
    const data = chunk.subarray(storedHeadBytes);
    yield { position, size: chunk[0] === chunks.stored ? data.length : decodedLength(data).length };
  }
}

/** Decodes one chunk of `splitS2Stream`. Returns undefined if it has no data. Throws S2Error, also if it has more than `max` bytes. */
export function decodeS2Chunk(chunk: Buffer, max = chunkBytesMax): Buffer | undefined {
  const type = chunk[0]!;
  if (
    type === chunks.identifier &&
    !chunk.equals(s2StreamIdentifier) &&
    !chunk.equals(identifierSnappy)
  )
    throw new S2Error('s2: corrupt input');
  if (type >= chunks.firstSkippable) return undefined;
  if (type > chunks.stored) throw new S2Error('s2: unsupported input');
  if (chunk.length < storedHeadBytes) throw new S2Error('s2: corrupt input');
  const data = chunk.subarray(storedHeadBytes);
  const bytes = type === chunks.compressed ? decodeS2Block(data, max) : data;
  if (bytes.length > max) throw new S2Error('s2: decoded stream is too large');
  if (maskedCrc(bytes) !== chunk.readUInt32LE(headBytes)) throw new S2Error('s2: wrong checksum');
  return bytes;
}

/** Decodes a stream that arrives in pieces. Keeps one chunk at most, 16 MiB or what `chunkBytesMax` allows. */
export class S2StreamDecoder {
  private readonly onBytes: (bytes: Buffer) => void;
  private readonly queue = new ByteQueue();
  private room: number;
  private identified = false;
  /** The most that a chunk may hold, as it is and decoded; streams may be refused before one is there. */
  chunkBytesMax = chunkBytesMax;

  /** `onBytes` gets what is decoded, chunk by chunk; a stream that becomes longer than `bytesMax` is refused. */
  constructor(onBytes: (bytes: Buffer) => void, bytesMax = Number.MAX_SAFE_INTEGER) {
    this.onBytes = onBytes;
    this.room = bytesMax;
  }

  /** Throws S2Error. The bytes must stay as they are until `push` has taken what follows them. */
  push(bytes: Buffer): void {
    this.feed(bytes);
    for (let part = this.next(); part !== undefined; part = this.next()) this.onBytes(part);
  }

  /** Adds bytes for `next`, for callers that take the decoded parts one by one. */
  feed(bytes: Buffer): void {
    this.queue.push(bytes);
  }

  /** Like `feed`, for bytes that are about to change. The caller passes each decoded part to `release` when it is done with it. */
  feedCopy(bytes: Buffer): void {
    this.queue.pushCopy(bytes);
  }

  release(part: Buffer): void {
    this.queue.release(part);
  }

  /** There are bytes that `next` has not taken. */
  get isHolding(): boolean {
    return this.queue.length > 0;
  }

  /** It has seen the start of a stream, and holds no part of a chunk. */
  get isBetweenChunks(): boolean {
    return this.identified && this.queue.length === 0;
  }

  /** Decodes the next chunk with data. Returns undefined if it is not complete yet. Throws S2Error. */
  next(): Buffer | undefined {
    const { queue } = this;
    while (queue.length >= headBytes) {
      const head = queue.peek(headBytes);
      const size = head.readUIntLE(1, 3);
      if (!this.identified && head[0] !== chunks.identifier) throw new S2Error('s2: corrupt input');
      if (size > s2EncodedBytesMax(this.chunkBytesMax)) throw new S2Error('s2: chunk is too large');
      if (queue.length < headBytes + size) return undefined;
      const max = Math.min(this.room, this.chunkBytesMax);
      const part = decodeS2Chunk(queue.take(headBytes + size), max);
      this.identified = true;
      this.room -= part?.length ?? 0;
      if (part !== undefined) return part;
    }
    return undefined;
  }

  /** Throws S2Error when the stream is cut off. */
  finish(): void {
    if (this.queue.length > 0) throw new S2Error('s2: the stream is cut off');
  }
}
