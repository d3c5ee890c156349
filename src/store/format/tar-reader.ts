/**
 * Reads a tar (ustar, PAX and GNU's long names) that arrives in pieces, as older servers make their snapshots:
 * regular files only. Keeps no more than a header.
 */
import { ByteQueue } from '../../codec/byte-queue.ts';
import { StoreFormatError } from './format-error.ts';

export interface TarTarget {
  onFile(path: string, size: number): void;
  onFileBytes(bytes: Buffer): void;
}

const block = 512;
/** Of PAX records and long names. */
const metaBytesMax = 64 * 1024;
const types = { file: '0', oldFile: '\0', pax: 'x', paxGlobal: 'g', gnuLongName: 'L' };
const field = {
  name: [0, 100],
  size: [124, 136],
  sum: [148, 156],
  magic: [257, 262],
  prefix: [345, 500],
} as const;

export class TarReader {
  /** The end of the archive was seen. */
  done = false;
  private readonly target: TarTarget;
  private readonly queue = new ByteQueue();
  /** What the next header is to be called, and how long its file is: from PAX. */
  private path: string | undefined;
  private size: number | undefined;
  /** Bytes of the file that are to come, and zeros behind it. */
  private left = 0;
  private padding = 0;
  /** A PAX header or long name whose bytes are to come. */
  private meta: { type: string; size: number } | undefined;

  constructor(target: TarTarget) {
    this.target = target;
  }

  /** Throws StoreFormatError. */
  push(bytes: Buffer): void {
    this.queue.push(bytes);
    while (!this.done && this.step());
  }

  /** False: more is needed. */
  private step(): boolean {
    const { queue } = this;
    if (this.meta !== undefined) return this.readMeta(this.meta.type, this.meta.size);
    if (this.left > 0) {
      if (queue.length === 0) return false;
      const bytes = queue.takeSome(this.left);
      this.left -= bytes.length;
      this.target.onFileBytes(bytes);
      return true;
    }
    if (queue.length < this.padding + block) return false;
    if (this.padding > 0) queue.take(this.padding);
    this.padding = 0;
    this.header(queue.take(block));
    return true;
  }

  private header(head: Buffer): void {
    if (head.every((byte) => byte === 0)) {
      this.done = true;
      return;
    }
    checkSum(head);
    const type = head.latin1Slice(156, 157);
    const size = numberAt(head, field.size);
    if (type === types.pax || type === types.paxGlobal || type === types.gnuLongName) {
      if (size > metaBytesMax) throw new StoreFormatError('snapshot: header too large');
      this.meta = { type, size };
      return;
    }
    this.left = this.size ?? size;
    this.padding = paddingOf(this.left);
    const path = this.path ?? pathOf(head);
    this.path = undefined;
    this.size = undefined;
    if (type === types.file || type === types.oldFile) this.target.onFile(safe(path), this.left);
    else if (this.left > 0) throw new StoreFormatError('snapshot: an entry is not a file');
  }

  private readMeta(type: string, size: number): boolean {
    const { queue } = this;
    const padded = size + paddingOf(size);
    if (queue.length < padded) return false;
    const bytes = queue.take(padded).subarray(0, size);
    this.meta = undefined;
    if (type === types.gnuLongName) this.path = cString(bytes);
    else if (type === types.pax) this.readPax(bytes);
    return true;
  }

  /** Records `<length> <key>=<value>\n`, the length counting all of it. */
  private readPax(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const space = bytes.indexOf(0x20, at);
      const length = Number(bytes.latin1Slice(at, Math.max(at, space)));
      const end = at + length;
      if (space < 0 || !(length > space - at + 1) || end > bytes.length) {
        throw new StoreFormatError('snapshot: bad PAX header');
      }
      const record = bytes.toString('utf8', space + 1, end - 1);
      const equals = record.indexOf('=');
      const value = record.slice(equals + 1);
      if (record.startsWith('path=')) this.path = value;
      if (record.startsWith('size=')) this.size = whole(Number(value));
      at = end;
    }
  }
}

function paddingOf(size: number): number {
  return (block - (size % block)) % block;
}

function cString(bytes: Buffer): string {
  const end = bytes.indexOf(0);
  return bytes.toString('utf8', 0, end < 0 ? bytes.length : end);
}

function pathOf(head: Buffer): string {
  const name = cString(head.subarray(...field.name));
  const isUstar = head.latin1Slice(...field.magic) === 'ustar';
  const prefix = isUstar ? cString(head.subarray(...field.prefix)) : '';
  return prefix === '' ? name : `${prefix}/${name}`;
}

/** Octal. */
function numberAt(head: Buffer, [from, end]: readonly [number, number]): number {
  const text = cString(head.subarray(from, end)).trim();
  return whole(text === '' ? 0 : /^[0-7]+$/.test(text) ? Number.parseInt(text, 8) : Number.NaN);
}

function whole(value: number): number {
  if (!Number.isSafeInteger(value) || value < 0) throw new StoreFormatError('snapshot: bad size');
  return value;
}

/** The sum of the bytes of the header, its own field counted as spaces. */
function checkSum(head: Buffer): void {
  let sum = 0;
  head.forEach((byte, i) => {
    sum += i >= field.sum[0] && i < field.sum[1] ? 0x20 : byte;
  });
  if (sum !== numberAt(head, field.sum)) throw new StoreFormatError('snapshot: bad header');
}

/** Nothing from outside names a file outside. */
function safe(path: string): string {
  const clean = path.replace(/^\.\//, '');
  const parts = clean.split('/');
  if (parts.some((part) => part === '' || part === '.' || part === '..' || part.includes('\0'))) {
    throw new StoreFormatError(`snapshot: path ${JSON.stringify(path)}`);
  }
  return clean;
}
