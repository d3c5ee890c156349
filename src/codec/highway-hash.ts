/**
 * Hot: HighwayHash-64, the checksum of stored records and files. Budget: one copy of the message into the memory
 * of the WebAssembly module (highway-hash-wasm.ts), no allocation, about 0.15 µs for a message of 128 bytes.
 *
 * A record does not hash its length word, the length of its subject and that of
 * its header: `sealRecord` and `checkRecord` know the layout and close these gaps in the copy. Whoever hashes something
 * else uses `hash64`.
 *
 * The module hashes one input at a time, from begin to end in one call of ours: nothing is shared between
 * calls but which key was loaded last. `RunningHash` takes its state out of the module after each call.
 */

import { Buffer } from 'node:buffer';
import { hash as digest } from 'node:crypto';
import { keptBytes } from '../base/kept-bytes.ts';
import { plainHighwayHash } from './highway-hash-plain.ts';
import {
  flags,
  inputAt,
  inputBytesMax,
  instantiateHighway,
  keyAt,
  stateAt,
  stateBytes,
} from './highway-hash-wasm.ts';

/** A key: the SHA-256 of a text, such as `STREAM-1` for block 1 of STREAM. Make it once per block. */
export class HighwayKey {
  /** 32 bytes. */
  readonly bytes: Buffer;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  static from(text: string | Uint8Array): HighwayKey {
    return new HighwayKey(keptBytes(digest('sha256', text, 'buffer')));
  }
}

/** Length word, sequence, time, subject length, checksum. */
export const recordBytesMin = 30;
export const checksumBytes = 8;
export const subjectLengthAt = 20;
const subjectAt = 22;

const instance = instantiateHighway();
const memory = instance?.memory ?? Buffer.alloc(checksumBytes);
/** After a hash, its first 8 bytes are the result. */
const target = new DataView(memory.buffer, memory.byteOffset, memory.byteLength);
const loaded: { key: HighwayKey | undefined } = { key: undefined };
/** From this length on `Buffer.copy` is faster than words. */
const wordCopyMax = 192;

/**
 * The last buffer seen: records come from few. Asking a Buffer for its memory and offset costs more than
 * copying a short message.
 */
const source = { buffer: memory, view: target, offset: memory.byteOffset };

function look(buffer: Buffer): void {
  if (source.view.buffer !== buffer.buffer) source.view = new DataView(buffer.buffer);
  source.buffer = buffer;
  source.offset = buffer.byteOffset;
}

function load(key: HighwayKey): void {
  memory.set(key.bytes, keyAt);
  loaded.key = key;
}

/** The hash of the parts, one behind the other: 8 bytes, little endian. */
export function hash64(key: HighwayKey, ...parts: readonly Uint8Array[]): Buffer {
  if (instance === undefined) return plainHighwayHash(key.bytes, Buffer.concat(parts));
  load(key);
  let filled = 0;
  let begin = flags.begin;
  for (const part of parts) {
    for (let at = 0; at < part.length;) {
      if (filled === inputBytesMax) {
        instance.hash(inputAt, filled, begin);
        begin = 0;
        filled = 0;
      }
      const end = Math.min(part.length, at + inputBytesMax - filled);
      memory.set(end - at === part.length ? part : part.subarray(at, end), inputAt + filled);
      filled += end - at;
      at = end;
    }
  }
  instance.hash(inputAt, filled, begin | flags.finish);
  const hash = Buffer.allocUnsafe(checksumBytes);
  for (let i = 0; i < checksumBytes; i++) hash[i] = memory[i]!;
  return hash;
}

const packetBytes = 32;

/** The same hash, of input that comes in parts. Other things may be hashed in between. */
export class RunningHash {
  private readonly key: HighwayKey;
  private state: Buffer | undefined = undefined;
  /** What is not hashed yet: less than a packet, or everything where there is no WebAssembly. */
  private rest: Buffer[] = [];

  constructor(key: HighwayKey) {
    this.key = key;
  }

  add(part: Buffer): void {
    if (instance === undefined) {
      this.rest.push(part);
      return;
    }
    for (let at = 0; at < part.length;) {
      const kept = this.rest[0]?.copy(memory, inputAt) ?? 0;
      const taken = part.copy(memory, inputAt + kept, at, at + inputBytesMax - kept);
      const whole = kept + taken - ((kept + taken) % packetBytes);
      this.rest = [Buffer.from(memory.subarray(inputAt + whole, inputAt + kept + taken))];
      instance.hash(inputAt, whole, this.resume());
      this.state = Buffer.from(memory.subarray(stateAt, stateAt + stateBytes));
      at += taken;
    }
  }

  /** 8 bytes, little endian. */
  finish(): Buffer {
    if (instance === undefined) return plainHighwayHash(this.key.bytes, Buffer.concat(this.rest));
    const kept = this.rest[0]?.copy(memory, inputAt) ?? 0;
    instance.hash(inputAt, kept, this.resume() | flags.finish);
    return Buffer.from(memory.subarray(0, checksumBytes));
  }

  /** Returns the flags with which the module goes on. */
  private resume(): number {
    load(this.key);
    this.state?.copy(memory, stateAt);
    return this.state === undefined ? flags.begin : 0;
  }
}

/** Content of a file with its hash behind it. */
export function withHash(key: HighwayKey, content: readonly Buffer[]): Buffer[] {
  return [...content, hash64(key, ...content)];
}

/** What stands before the hash, as a view; undefined when the file was cut or changed. */
export function hashedContent(key: HighwayKey, file: Buffer): Buffer | undefined {
  const end = file.length - checksumBytes;
  if (end < 0) return undefined;
  const content = file.subarray(0, end);
  return hash64(key, content).equals(file.subarray(end)) ? content : undefined;
}

/** Writes the checksum into the last 8 bytes of a record that is complete otherwise. Throws RangeError when it is none. */
export function sealRecord(key: HighwayKey, buffer: Buffer, start: number, length: number): void {
  if (!hashRecord(key, buffer, start, length)) throw new RangeError('not a record');
  const at = source.offset + start + length - checksumBytes;
  source.view.setInt32(at, target.getInt32(0, true), true);
  source.view.setInt32(at + 4, target.getInt32(4, true), true);
}

/** Whether `length` bytes from `start` are a record whose lengths fit and whose checksum is right. */
export function checkRecord(
  key: HighwayKey,
  buffer: Buffer,
  start: number,
  length: number,
): boolean {
  const end = start + length - checksumBytes;
  return hashRecord(key, buffer, start, length) && isResult(source.view, source.offset + end);
}

function isResult(view: DataView, at: number): boolean {
  return (
    view.getInt32(at, true) === target.getInt32(0, true) &&
    view.getInt32(at + 4, true) === target.getInt32(4, true)
  );
}

/**
 * `checkRecord` for many records of the first `end` bytes of a buffer, which are copied to the module all at once. It serves
 * until something else is hashed, and for records that do not overlap.
 */
export class RecordChecks {
  private readonly key: HighwayKey;
  private readonly buffer: Buffer;
  private readonly view: DataView;
  /** 0: they are too many. */
  private readonly copied: number;

  constructor(key: HighwayKey, buffer: Buffer, end: number) {
    this.key = key;
    this.buffer = buffer;
    this.view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
    const fits = instance !== undefined && end <= inputBytesMax;
    this.copied = fits ? buffer.copy(memory, inputAt, 0, end) : 0;
    if (fits) load(key);
  }

  check(start: number, length: number): boolean {
    if (this.copied === 0) return checkRecord(this.key, this.buffer, start, length);
    if (length < recordBytesMin || start < 0 || start + length > this.copied) return false;
    const end = start + length - checksumBytes;
    return hashCopy(this.view, start, end, inputAt + start) && isResult(this.view, end);
  }
}

/** Leaves the hash in `target`. False: the lengths inside the record do not fit. */
function hashRecord(key: HighwayKey, buffer: Buffer, start: number, length: number): boolean {
  if (length < recordBytesMin || start < 0 || start + length > buffer.length) return false;
  if (source.buffer !== buffer) look(buffer);
  const end = length - checksumBytes;
  if (instance === undefined || length > inputBytesMax) return hashParts(key, buffer, start, end);
  if (loaded.key !== key) load(key);
  const { view } = source;
  const at = source.offset + start;
  if (length >= wordCopyMax) buffer.copy(memory, inputAt, start, start + end);
  else {
    // The last word may reach into the checksum.
    for (let i = 0; i < end; i += 4)
      target.setInt32(inputAt + i, view.getInt32(at + i, true), true);
  }
  return hashCopy(view, at, at + end, inputAt);
}

/**
 * The same for a record of which the module has a copy at `copyAt`. The front of the copy moves up to its body, over the two
 * lengths that are not hashed.
 */
function hashCopy(view: DataView, at: number, end: number, copyAt: number): boolean {
  const subject = view.getUint16(at + subjectLengthAt, true);
  const body = bodyOf(view, at, end);
  if (body < 0) return false;
  const to = copyAt + body - at - subject - 16;
  for (let i = 0; i < 16; i += 4) target.setInt32(to + i, view.getInt32(at + 4 + i, true), true);
  if (body > at + subjectAt + subject)
    for (let i = 0; i < subject; i++) memory[to + 16 + i] = view.getUint8(at + subjectAt + i);
  instance?.hash(to, 16 + subject + end - body, flags.begin | flags.finish);
  return true;
}

/** Where the header or payload of the record at `at` begins; -1 if its lengths do not fit before its checksum at `end`. */
function bodyOf(view: DataView, at: number, end: number): number {
  const hasHeader = view.getUint8(at + 3) >= 0x80;
  const body = at + subjectAt + view.getUint16(at + subjectLengthAt, true) + (hasHeader ? 4 : 0);
  return body > end || (hasHeader && view.getUint32(body - 4, true) > end - body) ? -1 : body;
}

/** The slow way: long records, and no WebAssembly. */
function hashParts(key: HighwayKey, buffer: Buffer, start: number, end: number): boolean {
  const record = buffer.subarray(start, start + end);
  const body = bodyOf(new DataView(record.buffer, record.byteOffset, end), 0, end);
  if (body < 0) return false;
  const subject = record.subarray(subjectAt, subjectAt + record.readUInt16LE(subjectLengthAt));
  memory.set(hash64(key, record.subarray(4, subjectLengthAt), subject, record.subarray(body)));
  return true;
}
