/**
 * The two files of the early log (early-log.ts). Each is a series of frames that ends with an empty frame:
 *
 *     frame:  u32 length of its records · records · checksum of both
 *     record: u32 era · u32 length · append entry, encrypted like the definition of its group
 *
 * The key of the checksum names one run of a server. A frame overwrites the empty frame before it, so a file that does not
 * end with one was damaged, or its process was killed in the middle of a write.
 */
import { HighwayKey, hash64, hashedContent } from '../../codec/highway-hash.ts';

export const earlyFileNames = ['early.0.tnatsd', 'early.1.tnatsd'] as const;

const lengthBytes = 4;
const recordHeadBytes = 8;
const checksumBytes = 8;
/** The size of the empty frame. */
export const endBytes = lengthBytes + checksumBytes;
const bufferBytes = { first: 64 << 10, kept: 4 << 20 } as const;

/** Names a period in which a member confirms entries before it has synced them. The member's marks have it as text. */
export interface Era {
  /** The identity of the machine's boot. */
  readonly boot: string;
  readonly run: string;
  readonly number: number;
  /** Its entries are encrypted. The next start may be the first one with a key. */
  readonly isSealed: boolean;
}

/** Replaces the era in the marks when its entries are lost, until the member has caught up. */
export const lostEra = 'lost';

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
  private buffer: Buffer = Buffer.alloc(0);
  private at = lengthBytes;

  constructor(run: string) {
    this.key = keyOf(run);
    const length = Buffer.alloc(lengthBytes);
    this.end = Buffer.concat([length, hash64(this.key, length)]);
  }

  get isEmpty(): boolean {
    return this.at === lengthBytes;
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
  take(): Buffer {
    const { buffer, at } = this;
    buffer.writeUInt32LE(at - lengthBytes, 0);
    buffer.set(hash64(this.key, buffer.subarray(0, at)), at);
    buffer.set(this.end, at + checksumBytes);
    this.at = lengthBytes;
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
): EarlyEntries {
  const key = keyOf(run);
  const entries = new Map<number, Buffer[]>();
  const areWhole = files.map((file) => file !== undefined && readFrames(key, file, entries));
  return { entries, isComplete: areWhole.every(Boolean) };
}

/** Returns whether the file ends with the empty frame. */
function readFrames(key: HighwayKey, file: Buffer, entries: Map<number, Buffer[]>): boolean {
  for (let start = 0; start + endBytes <= file.length; ) {
    const end = start + file.readUInt32LE(start) + endBytes;
    const frame = end <= file.length ? hashedContent(key, file.subarray(start, end)) : undefined;
    if (frame === undefined) return false;
    if (frame.length === lengthBytes) return true;
    for (let at = lengthBytes; at < frame.length; ) {
      const era = frame.readUInt32LE(at);
      const from = at + recordHeadBytes;
      at = from + frame.readUInt32LE(at + 4);
      if (!entries.has(era)) entries.set(era, []);
      entries.get(era)!.push(frame.subarray(from, at));
    }
    start = end;
  }
  return false;
}
