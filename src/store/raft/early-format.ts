/**
 * The two files of the early log (early-log.ts). Each is a series of frames that ends with an empty frame:
 *
 *     frame:  u32 length of its records · records · checksum of both
 *     record: u32 era · u32 length · append entry, encrypted like the definition of its group
 *
 * The first record of a frame has the era 0, which no member uses, and holds the place of the frame:
 *
 *     place:  u48 number of this frame · u48 number of the oldest frame that the journal may lack
 *
 * A power failure can keep later frames and lose earlier ones. The frames behind such a gap are not used, because they could put a
 * consumer ahead of its stream. Version 0.7.0 neither writes nor reads places, so its frames are used only in the same boot.
 *
 * The key of the checksum names one run of a server. A frame overwrites the empty frame before it, so a file that does not
 * end with one was damaged, or its process was killed in the middle of a write.
 */
import { HighwayKey, hash64, hashedContent } from '../../codec/highway-hash.ts';

export const earlyFileNames = ['early.0.tnatsd', 'early.1.tnatsd'] as const;

const lengthBytes = 4;
const recordHeadBytes = 8;
const checksumBytes = 8;
const numberBytes = 6;
const placeAt = lengthBytes + recordHeadBytes;
const entriesAt = placeAt + 2 * numberBytes;
/** The size of the empty frame. */
export const endBytes = lengthBytes + checksumBytes;
const bufferBytes = { first: 64 << 10, kept: 4 << 20 } as const;

/** Names a period in which a member confirms entries before it has synced them. The member's marks have it as text. */
export interface Era {
  /** What must stay the same for unsynced writes to survive; see `cacheIdOf`. */
  readonly boot: string;
  readonly run: string;
  readonly number: number;
  /** Its entries are encrypted. The next start may be the first one with a key. */
  readonly isSealed: boolean;
}

/** Replaces the era in the marks when its entries are lost, until the member has caught up. */
export const lostEra = 'lost';

/** Unsynced writes are in the cache of one mount in one boot. Versions up to 0.9.0 name only the boot. */
export const cacheIdOf = (boot: string, mount: string | undefined): string =>
  mount === undefined ? boot : `${boot}+${mount}`;

export const bootOf = (cacheId: string): string => cacheId.split('+')[0]!;

export const encodeEra = ({ boot, run, number, isSealed }: Era): string =>
  `${boot}/${run}/${number}/${isSealed ? 'sealed' : 'plain'}`;

export function decodeEra(text: string): Era {
  const [boot = '', run = '', number = '', form] = text.split('/');
  return { boot, run, number: Number(number), isSealed: form === 'sealed' };
}

const keyOf = (run: string): HighwayKey => HighwayKey.from(`tnatsd early log 1 ${run}`);

export class FrameBuilder {
  /** The empty frame. */
  readonly end: Buffer;
  private readonly key: HighwayKey;
  private buffer: Buffer = Buffer.alloc(entriesAt + checksumBytes + endBytes);
  private at = entriesAt;

  constructor(run: string) {
    this.key = keyOf(run);
    const length = Buffer.alloc(lengthBytes);
    this.end = Buffer.concat([length, hash64(this.key, length)]);
  }

  get isEmpty(): boolean {
    return this.at === entriesAt;
  }

  add(era: number, entry: Buffer): void {
    const end = this.at + recordHeadBytes + entry.length;
    const needed = end + checksumBytes + endBytes;
    if (needed > this.buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(bufferBytes.first, 2 * needed));
      this.buffer.copy(larger, 0, 0, this.at);
      this.buffer = larger;
    }
    this.buffer.writeUInt32LE(era, this.at);
    this.buffer.writeUInt32LE(entry.length, this.at + 4);
    this.buffer.set(entry, this.at + recordHeadBytes);
    this.at = end;
  }

  /** The frame, followed by the empty one. These bytes are valid until the next `add`. */
  take(number: number, neededFrom: number): Buffer {
    const { buffer, at } = this;
    buffer.writeUInt32LE(at - lengthBytes, 0);
    buffer.writeUInt32LE(0, lengthBytes);
    buffer.writeUInt32LE(2 * numberBytes, lengthBytes + 4);
    buffer.writeUIntLE(number, placeAt, numberBytes);
    buffer.writeUIntLE(neededFrom, placeAt + numberBytes, numberBytes);
    buffer.set(hash64(this.key, buffer.subarray(0, at)), at);
    buffer.set(this.end, at + checksumBytes);
    this.at = entriesAt;
    if (buffer.length > bufferBytes.kept) this.buffer = Buffer.alloc(0);
    return buffer.subarray(0, at + checksumBytes + endBytes);
  }
}

export interface EarlyEntries {
  /** By the number of their era. */
  readonly entries: ReadonlyMap<number, readonly Buffer[]>;
  /** Nothing is missing that the run has written. */
  readonly isComplete: boolean;
}

/** A file that is missing is undefined. */
export function decodeEarlyFiles(
  run: string,
  files: readonly (Buffer | undefined)[],
  isSameBoot: boolean,
): EarlyEntries {
  const key = keyOf(run);
  const frames: Buffer[] = [];
  const areWhole = files.map((file) => file !== undefined && readFrames(key, file, frames));
  const usable = beforeGap(frames, isSameBoot);
  const entries = new Map<number, Buffer[]>();
  for (const frame of usable) readRecords(frame, entries);
  return { entries, isComplete: areWhole.every(Boolean) && usable.length === frames.length };
}

const hasPlace = (frame: Buffer): boolean => frame.readUInt32LE(lengthBytes) === 0;
const numberOf = (frame: Buffer): number => frame.readUIntLE(placeAt, numberBytes);

function beforeGap(frames: readonly Buffer[], isSameBoot: boolean): readonly Buffer[] {
  if (!frames.every(hasPlace)) return isSameBoot ? frames : [];
  const numbers = new Set(frames.map(numberOf));
  let next = 0;
  for (const frame of frames)
    next = Math.max(next, frame.readUIntLE(placeAt + numberBytes, numberBytes));
  while (numbers.has(next)) next++;
  return frames.filter((frame) => numberOf(frame) < next);
}

function readRecords(frame: Buffer, entries: Map<number, Buffer[]>): void {
  for (let at = hasPlace(frame) ? entriesAt : lengthBytes; at < frame.length;) {
    const era = frame.readUInt32LE(at);
    const from = at + recordHeadBytes;
    at = from + frame.readUInt32LE(at + 4);
    if (!entries.has(era)) entries.set(era, []);
    entries.get(era)!.push(frame.subarray(from, at));
  }
}

/** Returns whether the file ends with the empty frame. */
function readFrames(key: HighwayKey, file: Buffer, frames: Buffer[]): boolean {
  for (let start = 0; start + endBytes <= file.length;) {
    const end = start + file.readUInt32LE(start) + endBytes;
    const frame = end <= file.length ? hashedContent(key, file.subarray(start, end)) : undefined;
    if (frame === undefined) return false;
    if (frame.length === lengthBytes) return true;
    frames.push(frame);
    start = end;
  }
  return false;
}
