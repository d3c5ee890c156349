/**
 * The archive of a backup: an S2 stream of either
 *
 * - version 2, what nats-server 2.15 and we send: `NATSARC1` and entries. First `state.json`, then
 *   `consumers/<name>` for each consumer, then the messages in order, named by their subjects, then an empty entry;
 * - version 1, of older servers, to be restored only: a tar of the store's directory (tar-reader.ts).
 *
 * Written and read in pieces: the writer keeps what is not compressed yet, the reader one entry.
 */
import { giveBackMemory } from '../../base/reused-memory.ts';
import { ByteQueue } from '../../codec/byte-queue.ts';
import { encodeS2Chunk, S2StreamDecoder, s2StreamIdentifier } from '../../codec/s2-stream.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';
import { TarReader } from './tar-reader.ts';

/** Times as halves. Names are latin1; buffers of what is read are views that live until the callback returns. */
export interface ArchiveEntry {
  readonly name: string;
  readonly timeHi: number;
  readonly timeLo: number;
  readonly sequence: number;
  readonly header: Buffer;
  readonly payload: Buffer;
}

export const archiveNames = { state: 'state.json', consumers: 'consumers/' } as const;

const magic = Buffer.from('NATSARC1', 'latin1');
/** So much is compressed at once. */
const chunkBytes = 128 * 1024;
/** Nobody stores more in one message. */
const entryBytesMax = (64 + 2) << 20;
const headBytesMax = 50;
const empty = Buffer.alloc(0);

// ---- writing ----

export class SnapshotWriter {
  private readonly output: Uint8Array[] = [s2StreamIdentifier];
  private readonly pending = new ByteWriter(chunkBytes * 2);
  private pendingBytes = magic.length;

  constructor() {
    this.pending.bytes(magic);
  }

  /** Copies what the buffers hold. */
  add(entry: ArchiveEntry): void {
    const { pending } = this;
    const { name, header, payload } = entry;
    pending.uvarint(name.length);
    pending.varintNanos(entry.timeHi, entry.timeLo);
    pending.uvarint(entry.sequence);
    pending.uvarint(header.length);
    pending.uvarint(payload.length);
    pending.latin1(name);
    pending.bytes(header);
    pending.bytes(payload);
    this.pendingBytes += headBytesMax + name.length + header.length + payload.length;
    if (this.pendingBytes >= chunkBytes) this.compress();
  }

  /** The last entry. */
  end(): void {
    this.add({ name: '', timeHi: 0, timeLo: 0, sequence: 0, header: empty, payload: empty });
    this.compress();
  }

  private compress(): void {
    const bytes = this.pending.take();
    for (let at = 0; at < bytes.length; at += chunkBytes)
      this.output.push(...encodeS2Chunk(bytes.subarray(at, at + chunkBytes)));
    this.pendingBytes = 0;
  }

  /** What is compressed and was not taken yet; may be empty. */
  take(): Buffer {
    if (this.output.length === 0) return empty;
    const parts = this.output.splice(0);
    const taken = Buffer.concat(parts);
    for (const part of parts) giveBackMemory(part);
    return taken;
  }
}

// ---- reading ----

export interface ArchiveTarget {
  /** Version 2: each entry in order, without the last. */
  onEntry(entry: ArchiveEntry): void;
  /** Version 1: a file begins. Its path has no `..` and does not begin with `/`. */
  onFile(path: string, size: number): void;
  /** Version 1: more of it, all of `size` in the end. */
  onFileBytes(bytes: Buffer): void;
}

export class SnapshotReader {
  private readonly target: ArchiveTarget;
  private readonly stream = new S2StreamDecoder((bytes) => this.bytes(bytes));
  private readonly queue = new ByteQueue();
  private tar: TarReader | undefined;
  private begun = false;
  private done = false;

  constructor(target: ArchiveTarget) {
    this.target = target;
  }

  /** More of the archive. Throws S2Error or StoreFormatError. */
  push(bytes: Buffer): void {
    this.stream.push(bytes);
  }

  /** Nothing comes any more. Throws S2Error or StoreFormatError when something is missing. */
  finish(): void {
    this.stream.finish();
    if (!(this.tar?.done ?? this.done)) throw new StoreFormatError('snapshot: cut off');
  }

  private bytes(bytes: Buffer): void {
    if (this.tar !== undefined) this.tar.push(bytes);
    else if (!this.done) {
      this.queue.push(bytes);
      if (this.begun || this.begin()) while (!this.done && this.entry());
    }
  }

  /** Finds out the version; false: too early, or a tar, which took everything. */
  private begin(): boolean {
    const { queue } = this;
    if (queue.length < magic.length) return false;
    if (queue.peek(magic.length).equals(magic)) {
      queue.skip(magic.length);
      this.begun = true;
      return true;
    }
    this.tar = new TarReader(this.target);
    this.tar.push(queue.take(queue.length));
    return false;
  }

  /** False: there is no whole entry yet. */
  private entry(): boolean {
    const { queue } = this;
    const available = Math.min(queue.length, headBytesMax);
    const head = queue.peek(available);
    if (available < headBytesMax && countEnds(head) < 5) return false;
    const from = new ByteReader(head, 'snapshot');
    const nameSize = from.uvarint();
    const time = { hi: 0, lo: 0 };
    from.varintNanos(time);
    const sequence = from.uvarint();
    const headerSize = from.uvarint();
    const payloadSize = from.uvarint();
    const size = nameSize + headerSize + payloadSize;
    if (size > entryBytesMax) throw new StoreFormatError('snapshot: entry too large');
    if (queue.length < from.at + size) return false;
    queue.skip(from.at);
    if (nameSize === 0) {
      this.done = true;
      return false;
    }
    const body = queue.take(size);
    this.target.onEntry({
      name: body.latin1Slice(0, nameSize),
      timeHi: time.hi,
      timeLo: time.lo,
      sequence,
      header: body.subarray(nameSize, nameSize + headerSize),
      payload: body.subarray(nameSize + headerSize),
    });
    return true;
  }
}

/** How many varints end in the bytes. */
function countEnds(bytes: Buffer): number {
  let ends = 0;
  for (const byte of bytes) if (byte < 0x80) ends++;
  return ends;
}
