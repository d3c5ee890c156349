/**
 * Hot: one block of memory that WebAssembly can copy and unmask inside. Node has no fast copy for short runs
 * of bytes: 136 bytes cost 79 ns with `Buffer.copy`, 85 ns with a DataView loop and 16 ns with the
 * loop of arena.wat, call included (10 ns at 20 bytes; from 2 KiB `Buffer.copy` is as fast).
 * So the read area and the outbound buffers live here, and deliveries copy between them.
 *
 * The memory never grows (growing would detach every Buffer on it) and its pages cost nothing before
 * they are touched. Where there is no WebAssembly (`--jitless`), or when the block is used up, callers
 * fall back to memory of their own: `allocate` says so.
 */

/** `copy` may read and write this many bytes past the end: keep them free behind every range. */
export const arenaSlack = 16;

/** From this length on `Buffer.copy` is faster. */
export const arenaCopyMax = 2048;

/** From 32 MiB of new buffers on, V8 collects garbage before it makes the next one: twice in every start. */
const pages = 448;
const pageBytes = 64 * 1024;

/** Written by scripts/assemble-wasm.ts from arena.wat. */
const moduleHex = [
  '0061736d01000000010e0260037f7f7f0060047f7f7f7f00030302000105060101c003c003070d03016d0200016300',
  '00017800010add01022d01017f200120026a2103034020002001fd000000fd0b0000200041106a2100200141106a22',
  '012003490d000b0bac0102017f017b2003fd112105200120024170716a210420012004490440034020002001fd0000',
  '002005fd51fd0b0000200041106a2100200141106a22012004490d000b0b20042002410f716a210402400340200420',
  '016b4104490d0120002001280000200373360000200041046a2100200141046a21010c000b0b02400340200120044f',
  '0d01200020012d00002003733a000020034108782103200041016a2100200141016a21010c000b0b0b',
].join('');

type CopyFunction = (to: number, from: number, length: number) => void;
type UnmaskFunction = (to: number, from: number, length: number, key: number) => void;

interface Instance {
  readonly memory: ArrayBuffer;
  readonly copy: CopyFunction;
  readonly unmask: UnmaskFunction;
}

function instantiate(): Instance | undefined {
  if (typeof WebAssembly === 'undefined') return undefined;
  try {
    const module = new WebAssembly.Module(Buffer.from(moduleHex, 'hex'));
    const { m, c, x } = new WebAssembly.Instance(module).exports;
    return {
      memory: (m as WebAssembly.Memory).buffer,
      copy: c as CopyFunction,
      unmask: x as UnmaskFunction,
    };
  } catch {
    // No SIMD, or no room for the memory.
    return undefined;
  }
}

const instance = instantiate();
const used = { bytes: 0 };

/** Copies inside the arena: offsets are absolute. Callers check that both ranges lie in it. */
export const arenaCopy: CopyFunction =
  instance?.copy ??
  (() => {
    throw new Error('there is no arena');
  });

/**
 * Copies inside the arena, each 4 bytes xored with `key` (its low byte first). Exact: touches nothing
 * behind the ranges, which may overlap when `to` is not behind `from`.
 */
export const arenaUnmask: UnmaskFunction | undefined = instance?.unmask;

/** Where a Buffer lies in the arena; -1 outside. */
export function arenaOffset(buffer: Buffer): number {
  return buffer.buffer === instance?.memory ? buffer.byteOffset : -1;
}

/** A piece of the arena, never given back: pool it. */
export interface ArenaPiece {
  readonly buffer: Buffer;
  /** Absolute offset for `arenaCopy`; -1 when the piece lies elsewhere. */
  readonly base: number;
}

/** `size` bytes; uninitialised, in the arena while there is room. */
export function allocate(size: number): ArenaPiece {
  const rounded = (size + 63) & ~63;
  if (instance === undefined || used.bytes + rounded > pages * pageBytes) {
    return { buffer: Buffer.allocUnsafeSlow(size), base: -1 };
  }
  const base = used.bytes;
  used.bytes += rounded;
  return { buffer: Buffer.from(instance.memory, base, size), base };
}
