/** The journal's notes of purges and erasures whose files are not cleaned up yet (remains.ts). Each is one 64-bit float. */
import { dispensableSuffix } from '../committer.ts';
import type { FileStoreParts } from './store-parts.ts';

type NoteParts = Pick<FileStoreParts, 'committer' | 'path'>;

export const erasedKey = ({ path }: NoteParts): string => `${path}/erased`;

/** index.db may have the subject of an erased message. A clean shutdown writes that file anyway. */
export const staleIndexKey = ({ path }: NoteParts): string => `${path}/erased${dispensableSuffix}`;

/** The second key is that of versions up to 0.7.0, and is only read. */
export const purgedKeys = ({ path }: NoteParts): [string, string] => [
  `${path}/purged`,
  `purge:${path}`,
];

export function encodeNumberNote(value: number): Buffer {
  const note = Buffer.alloc(8);
  note.writeDoubleLE(value);
  return note;
}

export function numbersOf({ committer }: NoteParts, key: string): number[] {
  return committer.takeNotes(key).map((note) => note.readDoubleLE(0));
}

/** The highest sequence that was purged with everything below it; 0: none. */
export function purgedThrough(parts: NoteParts): number {
  const sequences = purgedKeys(parts).flatMap((key) => numbersOf(parts, key));
  return sequences.reduce((highest, one) => Math.max(highest, one), 0);
}
