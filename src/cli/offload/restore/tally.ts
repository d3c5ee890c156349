/** Counts messages, and hashes them in their order. A stub counts like its message, so a store is compared without the bucket. */
import { crc32c } from '../../../codec/crc32c.ts';
import { mix } from '../../../jetstream/replication/check/message-digest.ts';
import { recordLength, stubOf } from '../../../store/file/stub.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';

export interface Tally {
  messages: number;
  hash: number;
}

export function addToTally(tally: Tally, msg: StoredMsg): void {
  const { buffer, sequence, timeHi, timeLo, subjectStart } = msg;
  const { size, crc } = msg.isStub
    ? stubOf(msg)
    : { size: recordLength(msg), crc: crc32c(buffer.subarray(subjectStart, msg.payloadEnd)) };
  const head = crc32c(buffer.subarray(subjectStart, msg.payloadStart));
  tally.messages++;
  tally.hash = [sequence, timeHi, timeLo, size, crc, head].reduce(mix, tally.hash) >>> 0;
}
