/** Turns the records of a block into stubs, and back. This is the one place that gives up the local copy of a message. */
import { asBuffer, freeMemory } from '../../base/free-memory.ts';
import { invariant } from '../../base/invariant.ts';
import { HighwayKey, sealRecord } from '../../codec/highway-hash.ts';
import type { Turns } from '../../platform/work-turns.ts';
import { eachRecord, type OpenCopy } from '../file/block-copy.ts';
import { fillMsg, kindAt, recordKinds, sequenceAt, sizeAt } from '../file/record.ts';
import {
  encodeStub,
  isMessageOf,
  recordLength,
  recordStart,
  stubLength,
  stubOf,
} from '../file/stub.ts';
import { storeSizes } from '../sizes.ts';
import { StoredMsg } from '../stored-msg.ts';
import { BadObjectError } from './bad-object.ts';
import { ChunkWriter } from './chunk-writer.ts';
import type { RecordRun } from './record-run.ts';

export class MismatchError extends BadObjectError {
  readonly sequence: number;
  /** The object does not have the message at all. */
  readonly isAbsent: boolean;

  constructor(sequence: number, isAbsent: boolean) {
    super(`differs from the stream at message ${sequence}`);
    this.sequence = sequence;
    this.isAbsent = isAbsent;
  }
}

/** The copy of a message is at `at` of `run`. */
interface Copy {
  readonly run: RecordRun;
  readonly at: number;
}

/** Writes what replaces a message, and returns where. Undefined: it stays as it is. */
type Replace = (
  msg: StoredMsg,
  isLive: boolean,
  copy: Copy | undefined,
  to: ChunkWriter,
) => number | undefined;

/** A message becomes a stub only if every byte of it equals its copy from the bucket. Rejects with a MismatchError otherwise. */
export function toStubs(
  block: OpenCopy,
  copies: Iterator<RecordRun>,
  turns: Turns,
): Promise<Buffer[]> {
  const stub = new StoredMsg();
  return convert(block, copies, turns, (msg, isLive, copy, to) => {
    // An earlier attempt has replaced the file, and failed to sync its folder.
    if (msg.isStub) return undefined;
    if (copy === undefined || !isEqual(msg, copy.run, copy.at)) {
      if (isLive) throw new MismatchError(msg.sequence, copy === undefined);
      return undefined;
    }
    if (stubLength(msg) >= recordLength(msg)) return undefined;
    const start = to.reserve(stubLength(msg));
    encodeStub(msg, to, start);
    fillMsg(to, start, stub);
    invariant(
      stub.sequence === sequenceAt(copy.run.view, copy.at) &&
        isMessageOf(stubOf(stub), copy.run, copy.at),
      'a reader finds the message of a new stub in the object',
    );
    return start;
  });
}

/** Whether the record at `at` is this whole message. */
export function isEqual(msg: StoredMsg, run: RecordRun, at: number): boolean {
  const start = recordStart(msg);
  return (
    sizeAt(run.view, at) === recordLength(msg) &&
    msg.buffer.compare(run.buffer, at, at + msg.payloadEnd - start, start, msg.payloadEnd) === 0
  );
}

/** `copies` were checked against their stubs. The stub of a removed message has none, and stays. */
export function toMessages(
  block: OpenCopy,
  copies: Iterator<RecordRun>,
  turns: Turns,
): Promise<Buffer[]> {
  return convert(block, copies, turns, (msg, _isLive, copy, to) =>
    msg.isStub && copy !== undefined
      ? to.copy(copy.run.buffer, copy.at, sizeAt(copy.run.view, copy.at))
      : undefined,
  );
}

/** Resolves with the new records in segments. It uses up the copies. */
async function convert(
  block: OpenCopy,
  copies: Iterator<RecordRun, undefined>,
  turns: Turns,
  replace: Replace,
): Promise<Buffer[]> {
  const chunks: Buffer[] = [];
  const writer = new ChunkWriter(storeSizes.segmentBytes, (chunk) => chunks.push(chunk));
  const key = new HighwayKey(asBuffer(block.checksumKey!));
  const msg = new StoredMsg();
  let run = copies.next().value;
  const copyOf = (sequence: number): Copy | undefined => {
    for (; run !== undefined && run.last < sequence; run = copies.next().value) run.free();
    const at = run?.find(sequence) ?? -1;
    return at < 0 ? undefined : { run: run!, at };
  };
  await eachRecord(block, turns, (records, at, isLive) => {
    let start: number | undefined;
    if (kindAt(records.view, at) === recordKinds.message) {
      fillMsg(records, at, msg);
      start = replace(msg, isLive, copyOf(msg.sequence), writer);
    }
    if (start === undefined) writer.copy(records.buffer, at, sizeAt(records.view, at));
    else sealRecord(key, writer.buffer, start, sizeAt(writer.view, start));
  });
  writer.flush();
  freeMemory(block.records);
  return chunks;
}
