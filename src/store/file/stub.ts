/**
 * A stub stands for a message whose payload is in a bucket (store/offload/). It is an ordinary record with the message's sequence,
 * time, subject and header, so limits, purges, searches and recovery treat it like the message. In place of the payload it has the
 * length of the whole record, and the CRC-32C of that record from its subject to the end of its payload.
 *
 * A block with stubs is known by its first bytes. It is compressed under a name of its own (format/block-compression.ts), or it begins
 * with a stub. The second kind is written by a replica that gets stubs from another, and is compressed soon afterwards.
 */
import { crc32c } from '../../codec/crc32c.ts';
import type { StoredMsg } from '../stored-msg.ts';
import {
  checksumBytes,
  type RecordMemory,
  type RecordParts,
  recordBytesMax,
  recordSize,
  sizeAt,
  stubBit,
  stubPayloadBytes,
  subjectOffset,
  timeHiAt,
  timeLoAt,
} from './record.ts';

/** What identifies the message of a stub. */
export interface Stub {
  readonly sequence: number;
  readonly timeHi: number;
  readonly timeLo: number;
  readonly size: number;
  readonly crc: number;
}

export function stubOf({ buffer, payloadEnd, sequence, timeHi, timeLo }: StoredMsg): Stub {
  const at = payloadEnd - stubPayloadBytes;
  return {
    sequence,
    timeHi,
    timeLo,
    size: buffer.readUInt32LE(at),
    crc: buffer.readUInt32LE(at + 4),
  };
}

/** The CRC that the stub of the whole record at `at` has. */
export function crcAt({ buffer, view }: RecordMemory, at: number): number {
  return crc32c(buffer.subarray(at + subjectOffset, at + sizeAt(view, at) - checksumBytes));
}

/** Whether the whole record at `at`, which has the stub's sequence, is its message. `crc` is its `crcAt`, if that is known. */
export function isMessageOf(stub: Stub, records: RecordMemory, at: number, crc?: number): boolean {
  const { view } = records;
  return (
    sizeAt(view, at) === stub.size &&
    timeHiAt(view, at) === stub.timeHi &&
    timeLoAt(view, at) === stub.timeLo &&
    (crc ?? crcAt(records, at)) === stub.crc
  );
}

type Content = Pick<RecordParts, 'subject' | 'header' | 'payload' | 'isStub'>;

/** The size that a message or stub counts with. */
export function messageSizeOf({ subject, header, payload, isStub }: Content): number {
  return isStub
    ? payload.readUInt32LE(0)
    : recordSize(subject.length, header?.length ?? 0, payload.length);
}

/** Whether what another server has sent as a stub can be one. */
export function isValidStub(stub: Content): boolean {
  if (stub.subject === '' || stub.payload.length !== stubPayloadBytes) return false;
  const size = messageSizeOf(stub);
  const ownSize = recordSize(stub.subject.length, stub.header?.length ?? 0, stubPayloadBytes);
  return size > ownSize && size <= recordBytesMax;
}

/** Where the record of a message from a file store begins. */
export const recordStart = (msg: StoredMsg): number => msg.subjectStart - subjectOffset;

export const recordLength = (msg: StoredMsg): number =>
  msg.payloadEnd + checksumBytes - recordStart(msg);

export const stubLength = (msg: StoredMsg): number =>
  recordLength(msg) - msg.payloadSize + stubPayloadBytes;

/** The size of the payload, also if only its stub is here. */
export const wholePayloadSize = (msg: StoredMsg): number =>
  msg.payloadSize + (msg.isStub ? stubOf(msg).size - recordLength(msg) : 0);

/** The CRC-32C of the whole message, from its subject to the end of its payload. */
export const contentCrc = (msg: StoredMsg): number =>
  msg.isStub ? stubOf(msg).crc : crc32c(msg.buffer.subarray(msg.subjectStart, msg.payloadEnd));

/** Writes the stub of a whole message, without the record's checksum. */
export function encodeStub(msg: StoredMsg, { buffer, view }: RecordMemory, at: number): void {
  const end = at + msg.buffer.copy(buffer, at, recordStart(msg), msg.payloadStart);
  view.setUint32(at, view.getUint32(at, true) - msg.payloadSize + stubPayloadBytes, true);
  view.setUint32(at + 8, view.getUint32(at + 8, true) | stubBit, true);
  view.setUint32(end, recordLength(msg), true);
  view.setUint32(end + 4, contentCrc(msg), true);
}
