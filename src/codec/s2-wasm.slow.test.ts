import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { projectRoot } from '../base/test-support/project-root.ts';
import { crc32c, plainCrc32c } from './crc32c.ts';
import {
  decodeS2Block,
  encodeS2Block,
  encodeSnappyBlock,
  plainDecodeS2Block,
  plainEncodeBlock,
  S2Error,
} from './s2-block.ts';
import { decodeS2Stream, encodeLinkStream, encodeS2Stream } from './s2-stream.ts';
import { encodeS2BlockThoroughly, ThoroughEncoder } from './s2-thorough.ts';

/** Runs that come again near and far, long ones too. */
const bytes = fc
  .array(
    fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.constantFrom(1, 1, 2, 9, 400)),
    { maxLength: 30 },
  )
  .chain((parts) =>
    fc.array(fc.nat(Math.max(0, parts.length - 1)), { maxLength: 60 }).map((order) => {
      const chosen = order.map((i) => parts[i]).filter((part) => part !== undefined);
      return Buffer.concat(chosen.flatMap(([run, times]) => Array(times).fill(run)));
    }),
  );

test('S2 in WebAssembly: the same bytes as in JavaScript, and back', async () => {
  await fc.assert(
    fc.property(bytes, (input) => {
      const block = encodeS2Block(input);
      assert.deepEqual(block, plainEncodeBlock(input, true));
      assert.deepEqual(decodeS2Block(block, input.length), input);
      assert.deepEqual(plainDecodeS2Block(block), input);
      assert.equal(crc32c(input), plainCrc32c(input));
      const short = input.subarray(0, 65_536);
      const snappy = encodeSnappyBlock(short);
      assert.deepEqual(snappy, plainEncodeBlock(short, false));
      assert.deepEqual(decodeS2Block(snappy, short.length), short);
    }),
    { numRuns: 200 },
  );
});

test('S2, the thorough encoder: the same bytes in WebAssembly and JavaScript, and back', async () => {
  await fc.assert(
    fc.property(bytes, fc.constantFrom(1, 3, 16), (input, steps) => {
      const block = encodeS2BlockThoroughly(input, steps);
      assert.deepEqual(block, new ThoroughEncoder(input, steps).run());
      assert.deepEqual(decodeS2Block(block, input.length), input);
    }),
    { numRuns: 300 },
  );
});

test('s2_better is smaller than s2_fast, and s2_best smaller still', () => {
  let state = 1;
  const random = (n: number): number => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return (state >>> 8) % n;
  };
  let text = '';
  while (text.length < 60_000) {
    const reading = { id: `dev-${random(50)}`, ts: 1_700_000_000_000 + random(1e9), unit: 'C' };
    const body = JSON.stringify({ ...reading, value: random(1e5) / 100, seq: random(1e6) });
    text += `RMSG $G telemetry.${random(9)}.${reading.id} ${body.length}\r\n${body}\r\n`;
  }
  const input = Buffer.from(text);
  const sizes = (['s2_fast', 's2_better', 's2_best'] as const).map((mode) => {
    const stream = encodeLinkStream(input, mode);
    assert.deepEqual(decodeS2Stream(stream, input.length), input);
    return stream.length;
  });
  assert.ok(sizes[1]! < sizes[0]! * 0.92 && sizes[2]! < sizes[1]! * 0.95, sizes.join());
});

test('S2 in WebAssembly: damaged blocks are judged as in JavaScript', async () => {
  await fc.assert(
    fc.property(
      bytes,
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }),
      (input, changes) => {
        const block = encodeS2Block(input);
        for (const [at, value] of changes) block[at % block.length] = value;
        const outcome = (decode: () => Buffer) => {
          try {
            return decode().toString('hex');
          } catch (error) {
            assert.ok(error instanceof S2Error);
            return 'corrupt';
          }
        };
        // Lengths up to 4 GiB can be announced.
        if (outcome(() => decodeS2Block(block, 1 << 20)) === 'corrupt') return;
        assert.equal(
          outcome(() => decodeS2Block(block, 1 << 20)),
          outcome(() => plainDecodeS2Block(block)),
        );
      },
    ),
    { numRuns: 500 },
  );
});

test('S2 in WebAssembly: far matches, long runs, what does not shrink', () => {
  const noise = Buffer.alloc(300_000);
  let state = 1;
  for (let i = 0; i < noise.length; i++) {
    state = Math.imul(state, 1_664_525) + 1_013_904_223;
    noise[i] = state >>> 24;
  }
  const inputs = [
    noise,
    Buffer.concat([noise, noise.subarray(0, 1000), noise]),
    Buffer.alloc(4 << 20, 'a'),
    Buffer.alloc((4 << 20) + 1, 'ab'),
    Buffer.concat([noise, Buffer.alloc(70_000), noise]),
  ];
  for (const input of inputs) {
    const block = encodeS2Block(input);
    assert.ok(block.equals(plainEncodeBlock(input, true)));
    assert.ok(decodeS2Block(block, input.length).equals(input));
    assert.equal(crc32c(input), plainCrc32c(input));
    assert.ok(decodeS2Stream(encodeS2Stream(input), input.length).equals(input));
  }
});

interface Vector {
  name: string;
  input: { hex?: string };
  stream_hex: string;
  blocks?: Record<string, string>;
}

test("S2: what klauspost's library made decodes", () => {
  const file = join(projectRoot, 'test/fixtures/store/s2.json');
  let seen = 0;
  for (const { name, input, stream_hex, blocks } of JSON.parse(
    readFileSync(file, 'utf8'),
  ) as Vector[]) {
    const decoded = decodeS2Stream(Buffer.from(stream_hex, 'hex'), 64 << 20);
    if (input.hex !== undefined) assert.equal(decoded.toString('hex'), input.hex, name);
    for (const [kind, block] of Object.entries(blocks ?? {})) {
      const own = Buffer.from(block, 'hex');
      assert.ok(decodeS2Block(own, 64 << 20).equals(decoded), `${name} ${kind}`);
      assert.ok(plainDecodeS2Block(own).equals(decoded), `${name} ${kind}`);
      seen++;
    }
  }
  assert.ok(seen > 20);
});

test('S2: speed', (t) => {
  const lines = Array.from(
    { length: 20_000 },
    (_, i) => `{"id":${i},"user":"u${(i * 7919) % 999}"}`,
  );
  const input = Buffer.from(lines.join('\n'));
  let block = encodeS2Block(input);
  const from = process.hrtime.bigint();
  for (let i = 0; i < 10; i++) block = encodeS2Block(input);
  const encoded = process.hrtime.bigint();
  for (let i = 0; i < 10; i++) decodeS2Block(block, input.length);
  const decoded = process.hrtime.bigint();
  for (let i = 0; i < 10; i++) crc32c(input);
  const rate = (a: bigint, b: bigint) => `${Math.round((input.length * 1e4) / Number(b - a))} MB/s`;
  t.diagnostic(
    `encode ${rate(from, encoded)}, decode ${rate(encoded, decoded)}, CRC ${rate(decoded, process.hrtime.bigint())}`,
  );
});
