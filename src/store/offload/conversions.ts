/** Turns the records of a block into stubs, and back. This is the one place that gives up the local copy of a message. */
import { invariant } from '../../base/invariant.ts';
import { sealRecord } from '../../codec/highway-hash.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import type { Block } from '../file/block.ts';
import type { BlockRecords } from '../file/compaction.ts';
import { fillMsg, kindAt, recordKinds, sequenceAt, sizeAt, viewOf } from '../file/record.ts';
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
import { PieceMeter } from './piece-meter.ts';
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

/** Writes what replaces a message, and returns where. Undefined: it stays as it is. Its copy is at `at` of `run`, if there is one. */
type Replace = (
  msg: StoredMsg,
  to: ChunkWriter,
  run: RecordRun | undefined,
  at: number,
) => number | undefined;

/** A message becomes a stub only if every byte of it equals its copy from the bucket. Throws MismatchError otherwise. */
export function* toStubs(
  block: Block,
  chunks: readonly Buffer[],
  copies: readonly RecordRun[],
): Pieces<BlockRecords> {
  const stub = new StoredMsg();
  const records = yield* convert(block, chunks, copies, (msg, to, run, at) => {
    // An earlier attempt has replaced the file, and failed to sync its folder.
    if (msg.isStub) return undefined;
    if (run === undefined || !isEqual(msg, run, at)) {
      if (block.holds(msg.sequence)) throw new MismatchError(msg.sequence, run === undefined);
      return undefined;
    }
    if (stubLength(msg) >= recordLength(msg)) return undefined;
    const start = to.reserve(stubLength(msg));
    encodeStub(msg, to, start);
    fillMsg(to, start, stub);
    invariant(
      stub.sequence === sequenceAt(run.view, at) && isMessageOf(stubOf(stub), run, at),
      'a reader finds the message of a new stub in the object',
    );
    return start;
  });
  records.isOffloaded = true;
  return records;
}

/** Whether the record at `at` is this whole message. */
export function isEqual(msg: StoredMsg, run: RecordRun, at: number): boolean {
  const start = recordStart(msg);
  return (
    sizeAt(run.view, at) === recordLength(msg) &&
    msg.buffer.compare(run.buffer, at, at + msg.payloadEnd - start, start, msg.payloadEnd) === 0
  );
}

/** `copies` were checked against their stubs. The stub of a removed message that a snapshot keeps has none, and stays. */
export function toMessages(
  block: Block,
  chunks: readonly Buffer[],
  copies: readonly RecordRun[],
): Pieces<BlockRecords> {
  return convert(block, chunks, copies, (msg, to, run, at) =>
    msg.isStub && run !== undefined ? to.copy(run.buffer, at, sizeAt(run.view, at)) : undefined,
  );
}

function* convert(
  block: Block,
  chunks: readonly Buffer[],
  copies: readonly RecordRun[],
  replace: Replace,
): Pieces<BlockRecords> {
  const made: BlockRecords = { chunks: [], starts: [], floors: [], size: 0, isOffloaded: false };
  let [floor, last, next] = [1, 0, 0];
  const writer = new ChunkWriter(storeSizes.segmentBytes, (chunk) => {
    made.chunks.push(chunk);
    made.starts.push(made.size);
    made.floors.push(floor);
    made.size += chunk.length;
    floor = last + 1;
  });
  const meter = new PieceMeter();
  const msg = new StoredMsg();
  const addMessage = (): void => {
    while (next < copies.length && copies[next]!.last < msg.sequence) next++;
    const at = copies[next]?.find(msg.sequence) ?? -1;
    const start = replace(msg, writer, at < 0 ? undefined : copies[next], at);
    if (start === undefined) {
      writer.copy(msg.buffer, recordStart(msg), recordLength(msg));
      made.isOffloaded ||= msg.isStub;
    } else sealRecord(block.key, writer.buffer, start, sizeAt(writer.view, start));
    last = msg.sequence;
  };
  for (const buffer of chunks) {
    const memory = { buffer, view: viewOf(buffer) };
    for (let at = 0; at < buffer.length; at += sizeAt(memory.view, at)) {
      if (kindAt(memory.view, at) === recordKinds.message) {
        fillMsg(memory, at, msg);
        addMessage();
      } else writer.copy(buffer, at, sizeAt(memory.view, at));
      if (meter.add(sizeAt(memory.view, at))) yield;
    }
  }
  writer.flush();
  return made;
}
