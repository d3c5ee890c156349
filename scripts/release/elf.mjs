/*
 * Puts the program into Node for Linux (ELF, 64 bits, little-endian; see elf(5)). With `--build-sea` the file would be much larger.
 *
 * The place of ICU's data gets the trimmed data, a longer table of segments, and the note in which Node looks for the program.
 * What is left of that place is cut out of the file, by dividing its segment in two. No address changes, so no code does.
 * Symbols and section headers, which lie behind all segments, are left out.
 */
import assert from 'node:assert/strict';
import { trimIcu } from './icu.mjs';

/** Node looks for a resource of this name if the `:0` behind the fuse has become `:1`. */
const resourceName = 'NODE_SEA_BLOB';
const fuse = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';

const [PT_LOAD, PT_NOTE, PT_PHDR, PF_R, SHT_SYMTAB] = [1, 4, 6, 4, 2];
/** Offsets in the file's header. */
const [E_PHOFF, E_SHOFF, E_PHNUM, E_SHNUM] = [32, 40, 56, 60];
const segmentBytes = 56;
/** The largest that Linux has on these processors. */
const pageBytes = 65_536;

const u64 = (bytes, at) => Number(bytes.readBigUInt64LE(at));
const rows = (file, at, count, size) =>
  Array.from({ length: count }, (_, i) => file.subarray(at + i * size, at + (i + 1) * size));

function decodeSegment(row) {
  const [offset, address, size, memory, align] = [8, 16, 32, 40, 48].map((at) => u64(row, at));
  return {
    type: row.readUInt32LE(0),
    flags: row.readUInt32LE(4),
    offset,
    address,
    size,
    memory,
    align,
  };
}

function encodeSegment({ type, flags, offset, address, size, memory, align }) {
  const row = Buffer.alloc(segmentBytes);
  row.writeUInt32LE(type, 0);
  row.writeUInt32LE(flags, 4);
  for (const [i, value] of [offset, address, address, size, memory, align].entries()) {
    row.writeBigUInt64LE(BigInt(value), 8 + i * 8);
  }
  return row;
}

function findSymbol(file, pattern) {
  const sections = rows(file, u64(file, E_SHOFF), file.readUInt16LE(E_SHNUM), 64);
  const table = sections.find((section) => section.readUInt32LE(4) === SHT_SYMTAB);
  const names = file.subarray(u64(sections[table.readUInt32LE(40)], 24));
  const symbol = rows(file, u64(table, 24), u64(table, 32) / 24, 24).find((row) => {
    const at = row.readUInt32LE(0);
    return pattern.test(names.latin1Slice(at, names.indexOf(0, at)));
  });
  assert.ok(symbol, `this Node has no symbol ${pattern}`);
  return { address: u64(symbol, 8), size: u64(symbol, 16) };
}

/** Where ICU's data lies in the file, and in which segment. */
function findIcu(file, segments) {
  const { address, size } = findSymbol(file, /^icudt\d+_dat$/);
  const loaded = segments.filter(({ type }) => type === PT_LOAD);
  const home = loaded.findLast((segment) => segment.address <= address);
  const base = home.address - home.offset;
  // Linux before 5.18 takes this for granted where the table of segments lies.
  assert.equal(base, loaded[0].address - loaded[0].offset);
  return { home, start: address - base, end: address - base + size };
}

function encodeNote(blob) {
  const head = Buffer.alloc(12 + 16);
  head.writeUInt32LE(resourceName.length + 1, 0);
  head.writeUInt32LE(blob.length, 4);
  head.write(resourceName, 12);
  return Buffer.concat([head, blob], head.length + Math.ceil(blob.length / 4) * 4);
}

/** The part of a segment between two offsets of the file. */
function partOf(segment, from, to) {
  const address = segment.address + from - segment.offset;
  return { ...segment, offset: from, address, size: to - from, memory: to - from };
}

/** The segments of the new file; the places are offsets in the old one. */
function newSegments(segments, home, { tableAt, noteAt, noteEnd, cutAt, cutEnd }) {
  const readOnly = (type, align, from, to) => ({
    ...partOf(home, from, to),
    type,
    flags: PF_R,
    align,
  });
  return segments
    .flatMap((one) => {
      if (one.type === PT_PHDR) return readOnly(PT_PHDR, 8, tableAt, noteAt);
      if (one !== home) return one;
      return [partOf(home, home.offset, cutAt), partOf(home, cutEnd, home.offset + home.size)];
    })
    .concat(readOnly(PT_NOTE, 4, noteAt, noteEnd))
    .map((one) => (one.offset < cutEnd ? one : { ...one, offset: one.offset - (cutEnd - cutAt) }));
}

function rewriteHeader(file, tableAt, count) {
  file.writeBigUInt64LE(BigInt(tableAt), E_PHOFF);
  file.writeUInt16LE(count, E_PHNUM);
  file.writeBigUInt64LE(0n, E_SHOFF);
  // With the index of the section that names the others.
  file.writeUInt32LE(0, E_SHNUM);
}

function setFuse(file) {
  const at = file.indexOf(`${fuse}:0`);
  assert.ok(at > 0, 'this Node cannot become a single executable');
  file.write(`${fuse}:1`, at);
}

/** The bytes of the executable. `file` holds those of Node, and is overwritten. */
export function linuxExecutable(file, blob) {
  const old = rows(file, u64(file, E_PHOFF), file.readUInt16LE(E_PHNUM), segmentBytes).map(
    decodeSegment,
  );
  const { home, start, end } = findIcu(file, old);
  const icu = trimIcu(file.subarray(start, end));
  const note = encodeNote(blob);
  const tableAt = start + icu.length;
  const noteAt = tableAt + (old.length + 2) * segmentBytes;
  const noteEnd = noteAt + note.length;
  const cutAt = Math.ceil(noteEnd / pageBytes) * pageBytes;
  const cutEnd = Math.floor(end / pageBytes) * pageBytes;
  assert.ok(cutAt <= cutEnd, "the program is larger than the place of ICU's data");
  const segments = newSegments(old, home, { tableAt, noteAt, noteEnd, cutAt, cutEnd });
  setFuse(file);
  rewriteHeader(file, tableAt, segments.length);
  Buffer.concat([icu, ...segments.map(encodeSegment), note], cutAt - start).copy(file, start);
  const length = Math.max(...segments.map(({ offset, size }) => offset + size));
  return Buffer.concat([file.subarray(0, cutAt), file.subarray(cutEnd)], length);
}
