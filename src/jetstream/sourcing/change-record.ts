/**
 * Remembers that a mirror is ahead of its origin or has stopped. A later check may not find that again, because the origin can
 * remove the messages that showed it. The record is a position, like that of copied-times.ts.
 *
 *     sequence: the last copied one · identity: "<reaction> <sequence> <time in ms>", or empty when it has ended
 */

import type { HistoryChange } from './origin-history.ts';
import type { Position } from './source-positions.ts';

export const changeRecordName = 'mirror tnatsd.change';

export function encodeChange(change: HistoryChange | undefined): Position {
  if (change === undefined) return { sequence: 0, identity: '' };
  const { reaction, sequence, copied, atMs } = change;
  return { sequence: copied, identity: `${reaction} ${sequence} ${Math.floor(atMs)}` };
}

export function decodeChange(record: Position | undefined): HistoryChange | undefined {
  if (record === undefined) return undefined;
  const [, reaction, sequence, atMs] = /^(\w+) (\d{1,16}) (\d{1,16})$/.exec(record.identity) ?? [];
  if (reaction !== 'ahead' && reaction !== 'stopped') return undefined;
  return { reaction, sequence: Number(sequence), copied: record.sequence, atMs: Number(atMs) };
}
