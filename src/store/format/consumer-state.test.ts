import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import {
  type ConsumerState,
  decodeConsumerState,
  encodeConsumerState,
  untouchedConsumer,
} from './consumer-state.ts';
import { StoreFormatError } from './format-error.ts';

interface Sequences {
  consumer_seq: string;
  stream_seq: string;
}
interface Vectors {
  cases: {
    streams: {
      consumers: {
        name: string;
        state: {
          delivered: Sequences;
          ack_floor: Sequences;
          pending: { stream_seq: string; consumer_seq: string; time_s: number }[];
          redelivered: Record<string, number>;
        };
        o_dat_plain_hex?: string;
      }[];
    }[];
  }[];
}
const file = join(projectRoot, 'test/fixtures/store/vectors.json');
const vectors = JSON.parse(readFileSync(file, 'utf8')) as Vectors;
const big = (text: string) => BigInt(text) >= 2n ** 53n;

test("o.dat: every one of nats-server's is read, and written back byte for byte", () => {
  let read = 0;
  for (const { name, state, o_dat_plain_hex: hex } of vectors.cases.flatMap((c) =>
    c.streams.flatMap((s) => s.consumers),
  )) {
    if (hex === undefined) continue;
    const bytes = Buffer.from(hex, 'hex');
    if (big(state.delivered.stream_seq)) {
      assert.throws(() => decodeConsumerState(bytes), StoreFormatError);
      continue;
    }
    const found = decodeConsumerState(bytes);
    const expected: ConsumerState = {
      deliveredConsumer: Number(state.delivered.consumer_seq),
      deliveredStream: Number(state.delivered.stream_seq),
      ackFloorConsumer: Number(state.ack_floor.consumer_seq),
      ackFloorStream: Number(state.ack_floor.stream_seq),
      pending: new Map(
        state.pending.map((p) => [
          Number(p.stream_seq),
          { consumerSequence: Number(p.consumer_seq), timeMs: p.time_s * 1000 },
        ]),
      ),
      redelivered: new Map(Object.entries(state.redelivered).map(([s, n]) => [Number(s), n])),
    };
    assert.deepEqual(found, expected, name);
    // The time of writing is in it when something is pending: read it out.
    assert.deepEqual(encodeConsumerState(found, writtenAtMs(bytes)), bytes, name);
    read++;
  }
  assert.ok(read > 12, `${read}`);
});

function writtenAtMs(bytes: Buffer): number {
  let at = 2;
  const next = () => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  };
  for (let i = 0; i < 4; i++) next();
  return next() === 0 ? 0 : (next() / 2) * 1000;
}

const high = fc.oneof(fc.nat(1000), fc.integer({ min: 0, max: 2 ** 52 }));

test('o.dat: what is written is read, times to the second', async () => {
  await fc.assert(
    fc.property(
      ...[high, high, high, high],
      fc.array(fc.tuple(fc.nat(5000), fc.nat(5000), fc.nat(2 ** 31)), { maxLength: 30 }),
      fc.array(fc.tuple(fc.nat(5000), fc.nat(99)), { maxLength: 30 }),
      fc.nat(2 ** 31),
      (consumer, stream, floor, streamFloor, pending, redelivered, now) => {
        const state: ConsumerState = {
          deliveredConsumer: consumer,
          deliveredStream: stream,
          ackFloorConsumer: floor,
          ackFloorStream: streamFloor,
          pending: new Map(
            pending.map(([s, c, t]) => [
              streamFloor + 1 + s,
              { consumerSequence: floor + c, timeMs: t * 1000 },
            ]),
          ),
          redelivered: new Map(redelivered.map(([s, n]) => [streamFloor + 1 + s, n])),
        };
        const bytes = encodeConsumerState(state, now * 1000 + 499);
        assert.deepEqual(decodeConsumerState(bytes), state);
        assert.deepEqual(decodeConsumerState(Buffer.concat([bytes, Buffer.from('x')])), state);
      },
    ),
  );
});

test('o.dat: what is pending at or below the floor is left out, what was given up there is not', () => {
  const state = { ...untouchedConsumer(11), ackFloorConsumer: 5 };
  const entry = { consumerSequence: 6, timeMs: 5000 };
  // Delivered again after others that are acknowledged.
  const early = { ...entry, consumerSequence: 4 };
  const above: [number, typeof entry][] = [
    [11, entry],
    [12, early],
  ];

  const pending = new Map([[9, entry], [10, entry], ...above]);
  const redelivered = new Map([
    [3, 2],
    [10, 3],
    [11, 1],
  ]);
  const kept = { pending: new Map(above), redelivered };
  const bytes = encodeConsumerState({ ...state, pending, redelivered }, 9000);
  assert.deepEqual(decodeConsumerState(bytes), { ...state, ...kept });
  // Version 0.9.0 writes those at or below the floor after the end: a mark, their number, and -7 and 0 with their counts.
  const older = encodeConsumerState({ ...state, pending, redelivered: new Map([[11, 1]]) }, 9000);
  const behind = Buffer.from('4702f9ffffffffffffffff01020003', 'hex');
  assert.deepEqual(decodeConsumerState(Buffer.concat([older, behind])), { ...state, ...kept });
  assert.ok(
    bytes.includes(Buffer.from('ffffffffffffffffff01', 'hex')),
    'minus one is not as Go writes it',
  );
});

test('o.dat: version 1, whose deliveries are relative', () => {
  // Floor 5/6, delivered 3/4 further, base 1000 s: 8 pending since 1002 s; 9 redelivered twice.
  const bytes = Buffer.from([22, 1, 5, 6, 3, 4, 1, 0xd0, 0x0f, 2, 4, 1, 3, 2]);
  assert.deepEqual(decodeConsumerState(bytes), {
    deliveredConsumer: 7,
    deliveredStream: 9,
    ackFloorConsumer: 5,
    ackFloorStream: 6,
    pending: new Map([[8, { consumerSequence: 0, timeMs: 1_002_000 }]]),
    redelivered: new Map([[9, 2]]),
  });
});

test('o.dat: empty is untouched; one byte, cut, another version, bit 63 are refused', () => {
  assert.deepEqual(decodeConsumerState(Buffer.alloc(0)), untouchedConsumer());
  assert.equal(encodeConsumerState(untouchedConsumer(), 5).toString('hex'), '1602000000000000');
  assert.equal(encodeConsumerState(untouchedConsumer(12), 5).toString('hex'), '1602000b000b0000');
  const good = Buffer.from(
    '160202020d0a05cac487b00d010102020202050502080802070702020201' + '0102',
    'hex',
  );
  assert.equal(decodeConsumerState(good).pending.size, 5);
  for (let end = 1; end < good.length; end++) {
    assert.throws(() => decodeConsumerState(good.subarray(0, end)), StoreFormatError);
  }
  for (const bytes of [
    [23, 2, 0, 0, 0, 0, 0, 0],
    [22, 3, 0, 0, 0, 0, 0, 0],
  ]) {
    assert.throws(() => decodeConsumerState(Buffer.from(bytes)), StoreFormatError);
  }
  const bit63 = [22, 2, 0, ...Array(9).fill(0x80), 1, 0, 0, 0, 0];
  assert.throws(() => decodeConsumerState(Buffer.from(bit63)), StoreFormatError);
});

test('o.dat: resets and the texts of +TERMs follow the bytes that nats-server reads', () => {
  const plain = { ...untouchedConsumer(8), redelivered: new Map([[3, 2]]) };
  const termTexts = new Map([
    [9, 'kein Käse'],
    [10, 'x'.repeat(1024)],
  ]);
  const state = { ...plain, resets: 300, termTexts };
  const [short, long] = [plain, state].map((one) => encodeConsumerState(one, 0));
  assert.deepEqual(long!.subarray(0, short!.length), short);
  assert.deepEqual(decodeConsumerState(long!), state);
});
