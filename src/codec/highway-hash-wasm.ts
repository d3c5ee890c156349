/**
 * HighwayHash-64 as WebAssembly with SIMD: state in eight 128-bit locals, 32 bytes a step in about 7 ns. Without
 * it the hash is computed in plain JavaScript (highway-hash-plain.ts), which is also what tests compare with.
 *
 * The module has one memory of three pages and one function, `h(from, length, flags)`. Memory:
 *
 *     0    the result, 8 bytes          16   the key, 32 bytes
 *     64   last packet, made from what is left over       128  state between calls: v0 v1 mul0 mul1
 *     4096 input (`inputAt`); callers may write 16 bytes past `inputBytesMax`
 *
 * Flag 1 begins with the key, else with the kept state; flag 2 finishes and writes the result, else the state is
 * kept and the length must be a multiple of 32. One loop serves everything; as text, `lo` and `hi` being the
 * lanes 0, 1 and 2, 3 of each vector:
 *
 *     loop
 *       if length >= 32            a = 32 bytes at from; advance
 *       else if not flag 2         leave
 *       else if length > 0         v0 += splat32(length); v1 = each 32-bit lane rotated left by length
 *                                  a = last packet; length = 0
 *       else if four rounds done   leave
 *       else                       a.lo = v0.hi, a.hi = v0.lo, each with the halves of its lanes swapped
 *       for lo, hi                 v1 = i64x2.add(v1, i64x2.add(mul0, a))
 *                                  mul0 ^= i64x2.extmul_low_i32x4_u(even lanes of v1, odd lanes of v0)
 *                                  v0 = i64x2.add(v0, mul1)
 *                                  mul1 ^= i64x2.extmul_low_i32x4_u(even lanes of v0, odd lanes of v1)
 *       for lo, hi                 v0 = i64x2.add(v0, i8x16.shuffle 3 12 2 5 14 1 15 0 11 4 10 13 9 6 8 7 (v1))
 *       for lo, hi                 v1 = i64x2.add(v1, the same shuffle of v0)
 */
export const keyAt = 16;
export const stateAt = 128;
export const stateBytes = 128;
export const inputAt = 4096;
export const inputBytesMax = 184 * 1024;

export const flags = { begin: 1, finish: 2 };

const moduleHex = [
  '0061736d0100000001070160037f7f7f0003020100050401010303070902016d0200016800000ae70801e4080202',
  '7f0a7b20024101710440fd0c2fce4cfed5d5e6dbd0319f29223809a42109fd0c447370032e8a1913d308a385886a',
  '3f24210afd0c93f50ecb109ed33b8c8af1b569f1acc0210bfd0c6c0ce934cf6654be7713d038e6212845210c4100',
  'fd000410210d4100fd000420210e2009200dfd512105200a200efd512106200b200d200dfd0d0405060700010203',
  '0c0d0e0f08090a0bfd512107200c200e200efd0d04050607000102030c0d0e0f08090a0bfd512108054100fd0004',
  '800121054100fd0004900121064100fd0004a00121074100fd0004b00121084100fd0004c00121094100fd0004d0',
  '01210a4100fd0004e001210b4100fd0004f001210c0b41042103024003400240200141204f04402000fd00040021',
  '0d2000fd000410210e200041206a2100200141206b21010c010b2002410271450d022001044020052001fd11fdce',
  '01210520062001fd11fdce012106412020016b210420072001fdab0120072004fdad01fd50210720082001fdab01',
  '20082004fdad01fd5021084100fd0c00000000000000000000000000000000fd0b04404100fd0c00000000000000',
  '000000000000000000fd0b0450410021040240034020042001417c714f0d012004200020046a2802003602402004',
  '41046a21040c000b0b200141107104404100200020016a41046b28020036025c0520014103710440410020002004',
  '6a2d00003a00504100200020046a20014103714101766a2d00003a00514100200020016a41016b2d00003a00520b',
  '0b4100fd000440210d4100fd000450210e410021010c010b2003450d02200341016b210320062006fd0d04050607',
  '000102030c0d0e0f08090a0b210d20052005fd0d04050607000102030c0d0e0f08090a0b210e0b20072009200dfd',
  'ce01fdce012107200920072007fd0d0001020308090a0b0001020308090a0b20052005fd0d040506070c0d0e0f04',
  '0506070c0d0e0ffdde01fd5121092005200bfdce012105200b20052005fd0d0001020308090a0b0001020308090a',
  '0b20072007fd0d040506070c0d0e0f040506070c0d0e0ffdde01fd51210b2008200a200efdce01fdce012108200a',
  '20082008fd0d0001020308090a0b0001020308090a0b20062006fd0d040506070c0d0e0f040506070c0d0e0ffdde',
  '01fd51210a2006200cfdce012106200c20062006fd0d0001020308090a0b0001020308090a0b20082008fd0d0405',
  '06070c0d0e0f040506070c0d0e0ffdde01fd51210c200520072007fd0d030c02050e010f000b040a0d09060807fd',
  'ce012105200620082008fd0d030c02050e010f000b040a0d09060807fdce012106200720052005fd0d030c02050e',
  '010f000b040a0d09060807fdce012107200820062006fd0d030c02050e010f000b040a0d09060807fdce0121080c',
  '000b0b20024102710440410020052007fdce012009200bfdce01fdce01fd1d003703000541002005fd0b04800141',
  '002006fd0b04900141002007fd0b04a00141002008fd0b04b00141002009fd0b04c0014100200afd0b04d0014100',
  '200bfd0b04e0014100200cfd0b04f0010b0b',
].join('');

export interface HighwayModule {
  readonly memory: Buffer;
  readonly hash: (from: number, length: number, flags: number) => void;
}

/** Undefined where there is no WebAssembly with SIMD. */
export function instantiateHighway(): HighwayModule | undefined {
  if (typeof WebAssembly === 'undefined') return undefined;
  try {
    const module = new WebAssembly.Module(Buffer.from(moduleHex, 'hex'));
    const { m, h } = new WebAssembly.Instance(module).exports;
    return {
      memory: Buffer.from((m as WebAssembly.Memory).buffer),
      hash: h as HighwayModule['hash'],
    };
  } catch {
    return undefined;
  }
}
