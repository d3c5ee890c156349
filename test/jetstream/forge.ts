/**
 * Forged files: what a stream keeps on disk, changed by somebody who can compute checksums. Damage is found by them, a
 * forgery only by judging what it says.
 */
import { HighwayKey, hash64 } from '../../src/codec/highway-hash.ts';
import { encodeMeta } from '../../src/store/format/meta-files.ts';
import type { Below } from '../conformance/chunking.ts';
import { spoil } from '../fuzz/mutate.ts';

/** Content by path below the directory of the stream. */
export type StreamFiles = Map<string, Buffer>;

const sumBytes = 8;
const fixedBytes = 22;
const withHeader = 0x80000000;

/** Changes one of the files, and makes its checksums right. */
export function forge(files: StreamFiles, stream: string, below: Below): string {
  const paths = [...files.keys()].filter((path) => !path.endsWith('.sum'));
  const path = paths[below(paths.length)]!;
  const bytes = files.get(path)!;
  if (path.endsWith('meta.inf')) {
    const consumer = /^obs\/([^/]+)/.exec(path)?.[1];
    const name = consumer === undefined ? stream : `${stream}/${consumer}`;
    const { meta, sum } = encodeMeta(name, spoil(bytes, below));
    files.set(path, meta);
    files.set(path.replace('.inf', '.sum'), sum);
  } else if (path.endsWith('.blk')) {
    const block = /(\d+)\.blk$/.exec(path)?.[1];
    files.set(path, forgeRecord(bytes, HighwayKey.from(`${stream}-${block}`), below));
  } else if (path.endsWith('.db')) {
    const content = spoil(bytes.subarray(0, -sumBytes), below);
    files.set(path, Buffer.concat([content, hash64(HighwayKey.from(stream), content)]));
  } else files.set(path, spoil(bytes, below));
  return path;
}

/** Some record of a plain block, or two. */
function forgeRecord(block: Buffer, key: HighwayKey, below: Below): Buffer {
  const records: Buffer[] = [];
  for (let at = 0; at + 4 <= block.length;) {
    const length = (block.readUInt32LE(at) & ~withHeader) >>> 0;
    records.push(block.subarray(at, at + length));
    at += Math.max(length, 1);
  }
  for (let n = below(2); n >= 0 && records.length > 0; n--) {
    const at = below(records.length);
    const spoilt = spoil(records[at]!.subarray(0, -sumBytes), below);
    if (spoilt.length >= fixedBytes) records[at] = sealed(spoilt, key, below(4) > 0);
  }
  return Buffer.concat(records);
}

/** `fit`: the length of the record is right, too. */
function sealed(record: Buffer, key: HighwayKey, fit: boolean): Buffer {
  const bytes = Buffer.from(record);
  const hasHeader = bytes.readUInt32LE(0) >= withHeader;
  if (fit) bytes.writeUInt32LE(bytes.length + sumBytes + (hasHeader ? withHeader : 0), 0);
  const subjectEnd = fixedBytes + bytes.readUInt16LE(20);
  const rest = bytes.subarray(hasHeader ? subjectEnd + 4 : subjectEnd);
  const sum = hash64(key, bytes.subarray(4, 20), bytes.subarray(fixedBytes, subjectEnd), rest);
  return Buffer.concat([bytes, sum]);
}

/** A tar of the files, as older servers make their backups. */
export function tarOf(files: StreamFiles): Buffer {
  const parts: Buffer[] = [];
  for (const [path, bytes] of files) {
    const head = Buffer.alloc(512);
    head.write(path, 0, 100);
    head.write(`0000600\0`, 100);
    head.write(`${bytes.length.toString(8).padStart(11, '0')}\0`, 124);
    head.write(`${' '.repeat(8)}0`, 148);
    head.write('ustar\x0000', 257);
    const sum = head.reduce((total, byte) => total + byte, 0);
    head.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);
    parts.push(head, bytes, Buffer.alloc((512 - (bytes.length % 512)) % 512));
  }
  return Buffer.concat([...parts, Buffer.alloc(1024)]);
}
