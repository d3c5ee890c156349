/**
 * Hot: one record of a message block (nats-server's layout): length, sequence, time, length of the subject,
 * subject, [length of the header, header], payload, checksum; little endian. Budget: one copy of the
 * message into the block's buffer, no allocation.
 *
 * Bit 31 of the length says that there is a header. Bit 63 of the sequence marks an erased or skipped
 * one, bit 62 a tombstone, whose sequence names the message that is gone. Bit 61 marks a stub, which only tnatsd has (stub.ts).
 */
import { type HighwayKey, hash64, recordBytesMin, sealRecord } from '../../codec/highway-hash.ts';
import type { FoundMsg } from '../changes/store-backend.ts';
import type { StoredMsg } from '../stored-msg.ts';

export const emptyRecordBytes = recordBytesMin;
/** As in nats-server, a record that claims to be longer is invalid. */
export const recordBytesMax = 32 << 20;
const subjectAt = 22;
export const checksumBytes = 8;
/** What a stub has in place of the payload. */
export const stubPayloadBytes = 8;
const headerBit = 0x8000_0000;
const two32 = 4_294_967_296;

/** High halves of the marked sequences. */
export const stubBit = 0x2000_0000;
const tombstoneBit = 0x4000_0000;
const erasedBit = 0x8000_0000;
const sequenceMask = stubBit - 1;

export const recordKinds = { message: 0, skipped: 1, tombstone: 2 } as const;

/** The size on disk of a record with these parts. It is also the size that counts for max_bytes. */
export function recordSize(subjectSize: number, headerSize: number, payloadSize: number): number {
  const header = headerSize > 0 ? headerSize + 4 : 0;
  return emptyRecordBytes + subjectSize + header + payloadSize;
}

/** The memory records lie in, with the view that reads and writes its numbers. */
export interface RecordMemory {
  readonly buffer: Buffer;
  readonly view: DataView;
}

export const viewOf = ({ buffer, byteOffset, length }: Buffer): DataView =>
  new DataView(buffer, byteOffset, length);

export interface RecordParts {
  readonly subject: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  readonly timeHi: number;
  readonly timeLo: number;
  readonly isStub?: boolean;
}

/** Writes a message and its checksum; `size` is its `recordSize`. */
export function encodeRecord(
  memory: RecordMemory,
  at: number,
  size: number,
  sequence: number,
  parts: RecordParts,
  key: HighwayKey,
): void {
  const { buffer, view } = memory;
  const { subject, header, payload } = parts;
  const headerSize = header === undefined ? 0 : header.length;
  view.setUint32(at, headerSize > 0 ? (size | headerBit) >>> 0 : size, true);
  view.setUint32(at + 4, sequence >>> 0, true);
  view.setUint32(at + 8, Math.floor(sequence / two32) | (parts.isStub ? stubBit : 0), true);
  view.setUint32(at + 12, parts.timeLo, true);
  view.setUint32(at + 16, parts.timeHi, true);
  view.setUint16(at + 20, subject.length, true);
  let to = writeSubject(buffer, at + subjectAt, subject);
  if (header !== undefined && headerSize > 0) {
    view.setUint32(to, headerSize, true);
    buffer.set(header, to + 4);
    to += 4 + headerSize;
  }
  buffer.set(payload, to);
  sealRecord(key, buffer, at, size);
}

/**
 * Returns a record without subject and header in three pieces: the bytes before the payload, the payload itself, and the
 * checksum.
 */
export function recordAround(
  payload: Buffer,
  sequence: number,
  timeNs: bigint,
  key: HighwayKey,
): Buffer[] {
  const head = Buffer.allocUnsafe(subjectAt);
  head.writeUInt32LE(recordSize(0, 0, payload.length), 0);
  head.writeUInt32LE(sequence >>> 0, 4);
  head.writeUInt32LE(Math.floor(sequence / two32), 8);
  head.writeBigUInt64LE(timeNs, 12);
  head.writeUInt16LE(0, 20);
  return [head, payload, hash64(key, head.subarray(4, 20), payload)];
}

/** Short subjects are copied in a loop, because a call into the runtime costs more. */
function writeSubject(buffer: Buffer, at: number, subject: string): number {
  const { length } = subject;
  if (length > 48) return at + buffer.latin1Write(subject, at, length);
  for (let i = 0; i < length; i++) buffer[at + i] = subject.charCodeAt(i);
  return at + length;
}

/** Writes a tombstone or a skipped sequence. */
export function encodeMark(
  memory: RecordMemory,
  at: number,
  kind: 1 | 2,
  sequence: number,
  timeHi: number,
  timeLo: number,
  key: HighwayKey,
  size = emptyRecordBytes,
): void {
  const { buffer, view } = memory;
  const bit = kind === recordKinds.tombstone ? tombstoneBit : erasedBit;
  view.setUint32(at, size, true);
  view.setUint32(at + 4, sequence >>> 0, true);
  view.setUint32(at + 8, (Math.floor(sequence / two32) | bit) >>> 0, true);
  view.setUint32(at + 12, timeLo, true);
  view.setUint32(at + 16, timeHi, true);
  view.setUint16(at + 20, 0, true);
  sealRecord(key, buffer, at, size);
}

/**
 * The record that overwrites a message in a secure delete. It has the same length, the sequence marked as erased, no time,
 * and `noise` in all other bytes.
 */
export function erasedRecord(
  size: number,
  sequence: number,
  noise: Buffer,
  key: HighwayKey,
): Buffer {
  const buffer = Buffer.allocUnsafeSlow(size);
  noise.copy(buffer, subjectAt, 0, size - subjectAt - checksumBytes);
  encodeMark({ buffer, view: viewOf(buffer) }, 0, recordKinds.skipped, sequence, 0, 0, key, size);
  return buffer;
}

/** Zero time as Go's unset time converts to; some records of nats-server carry it. */
export const zeroTimeHi = 0xa1b2_03eb;
export const zeroTimeLo = 0x3d1a_0000;

export function isZeroTime(hi: number, lo: number): boolean {
  return hi >= 0x8000_0000 || (hi === 0 && lo === 0);
}

// ---- reading; `at` is where the record begins ----

/** The length that the record claims. It is not validated; see `plausibleAt`. */
export function sizeAt(view: DataView, at: number): number {
  return view.getUint32(at, true) & 0x7fff_ffff;
}

export function isStubAt(view: DataView, at: number): boolean {
  return (view.getUint32(at + 8, true) & stubBit) !== 0;
}

/** The size that counts for limits. For a stub, it is the length that its whole record had. */
export function messageSizeAt(view: DataView, at: number): number {
  const size = sizeAt(view, at);
  if (!isStubAt(view, at)) return size;
  return Math.max(size, view.getUint32(at + size - checksumBytes - stubPayloadBytes, true));
}

export function kindAt(view: DataView, at: number): 0 | 1 | 2 {
  const hi = view.getUint32(at + 8, true);
  if (hi >= erasedBit) return recordKinds.skipped;
  return (hi & tombstoneBit) !== 0 ? recordKinds.tombstone : recordKinds.message;
}

/** The record's sequence, without the marking bits. */
export function sequenceAt(view: DataView, at: number): number {
  return (view.getUint32(at + 8, true) & sequenceMask) * two32 + view.getUint32(at + 4, true);
}

export function timeHiAt(view: DataView, at: number): number {
  return view.getUint32(at + 16, true);
}

export function timeLoAt(view: DataView, at: number): number {
  return view.getUint32(at + 12, true);
}

export function subjectSizeAt(view: DataView, at: number): number {
  return view.getUint16(at + 20, true);
}

export function subjectOf(memory: RecordMemory, at: number): string {
  const start = at + subjectAt;
  return memory.buffer.latin1Slice(start, start + subjectSizeAt(memory.view, at));
}

export const subjectOffset = subjectAt;

/** The length that the record's checksum does not protect: that of the header, or without one that of the subject. */
export function dividerAt(view: DataView, at: number): number {
  const subjectSize = subjectSizeAt(view, at);
  if (view.getInt32(at, true) >= 0) return subjectSize;
  return view.getInt32(at + subjectAt + subjectSize, true);
}

export function setDividerAt(view: DataView, at: number, length: number): void {
  if (view.getInt32(at, true) >= 0) view.setUint16(at + 20, length, true);
  else view.setInt32(at + subjectAt + subjectSizeAt(view, at), length, true);
}

/** Whether the lengths of the record at `at` make sense and it ends at `end` at the latest. */
export function plausibleAt(view: DataView, at: number, end: number): boolean {
  if (at + emptyRecordBytes > end) return false;
  const word = view.getUint32(at, true);
  const size = word & 0x7fff_ffff;
  const subject = view.getUint16(at + 20, true) + (word >= headerBit ? 4 : 0);
  return size >= emptyRecordBytes + subject && size <= recordBytesMax && at + size <= end;
}

/** Sets the offsets of `into` to the message at `at`. */
export function fillMsg({ buffer, view }: RecordMemory, at: number, into: StoredMsg): void {
  const word = view.getUint32(at, true);
  const marked = view.getUint32(at + 8, true);
  into.buffer = buffer;
  into.sequence = (marked & sequenceMask) * two32 + view.getUint32(at + 4, true);
  into.isStub = (marked & stubBit) !== 0;
  into.timeHi = view.getUint32(at + 16, true);
  into.timeLo = view.getUint32(at + 12, true);
  into.subjectStart = at + subjectAt;
  const end = into.subjectStart + view.getUint16(at + 20, true);
  into.subjectEnd = end;
  into.headerStart = word >= headerBit ? end + 4 : end;
  into.headerEnd = word >= headerBit ? end + 4 + view.getUint32(end, true) : end;
  into.payloadStart = into.headerEnd;
  into.payloadEnd = at + (word & 0x7fff_ffff) - checksumBytes;
}

/** The same for those who need no bytes. The caller knows the sequence. */
export function fillFound({ buffer, view }: RecordMemory, at: number, into: FoundMsg): void {
  const start = at + subjectAt;
  into.subject = buffer.latin1Slice(start, start + view.getUint16(at + 20, true));
  const isStub = (view.getUint32(at + 8, true) & stubBit) !== 0;
  into.size = isStub ? messageSizeAt(view, at) : view.getUint32(at, true) & 0x7fff_ffff;
  into.timeHi = view.getUint32(at + 16, true);
  into.timeLo = view.getUint32(at + 12, true);
}

/** A view of the header block of the message at `at`; undefined without one. */
export function headerOf({ buffer, view }: RecordMemory, at: number): Buffer | undefined {
  if (view.getUint32(at, true) < headerBit) return undefined;
  const start = at + subjectAt + view.getUint16(at + 20, true) + 4;
  return buffer.subarray(start, start + view.getUint32(start - 4, true));
}

// ---- floors ----

/**
 * Versions up to 0.6.0 did not record what limits removed. Their tombstones have a _floor_ in place of the message's time:
 * everything below that sequence was gone already, of the message's subject or of the stream. As times, floors are in the
 * first months of 1970. They are still read, but not written.
 */
export const floorScopes = { none: 0, subject: 1, stream: 2 } as const;
const streamScopeHi = 0x20_0000;

export function floorScopeOf(hi: number, lo: number): 0 | 1 | 2 {
  if (hi >= 2 * streamScopeHi || (hi === 0 && lo === 0)) return floorScopes.none;
  return hi >= streamScopeHi ? floorScopes.stream : floorScopes.subject;
}

export function floorOf(hi: number, lo: number): number {
  return (hi % streamScopeHi) * two32 + lo;
}
