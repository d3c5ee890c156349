import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import type { S2Mode } from '../codec/s2-stream.ts';
import { decodeS2Stream, encodeS2Stream } from '../codec/s2-stream.ts';
import type { Stream, StreamHandler } from '../platform/network.ts';
import { S2Link } from './s2-link.ts';

const area = { buffer: Buffer.alloc(64 + 1000 + 64), headroom: 64, capacity: 1000 };

/** The stream below: remembers what is written, and takes as much of it as the test says. */
class Below implements Stream {
  readonly remoteAddress = '';
  readonly remotePort = 0;
  readonly localAddress = '';
  readonly localPort = 0;
  handler: StreamHandler = { onBytes() {}, onDrain() {}, onClose() {} };
  onReleased: (() => void) | undefined = undefined;
  readonly written: Buffer[] = [];
  pendingBytes = 0;
  takes = true;
  paused = false;
  ended = '';

  write(buffer: Buffer, start: number, end: number): boolean {
    this.written.push(Buffer.from(buffer.subarray(start, end)));
    if (!this.takes) this.pendingBytes += end - start;
    return this.takes;
  }
  pause(): void {
    this.paused = true;
  }
  resume(): void {
    this.paused = false;
  }
  end(): void {
    this.ended = 'end';
  }
  destroy(): void {
    this.ended = 'destroy';
  }
}

class Reader implements StreamHandler {
  readonly parts: Buffer[] = [];
  closes: (Error | undefined)[] = [];
  during: (() => void) | undefined;
  onBytes(count: number): void {
    this.parts.push(Buffer.from(area.buffer.subarray(64, 64 + count)));
    area.buffer.fill(0xee);
    this.during?.();
  }
  onDrain(): void {}
  onClose(error: Error | undefined): void {
    this.closes.push(error);
  }
  get bytes(): Buffer {
    return Buffer.concat(this.parts);
  }
}

function rig(mode: S2Mode = 's2_fast') {
  const below = new Below();
  const reader = new Reader();
  const due: (() => void)[] = [];
  const turns = { share: 1, next: () => new Promise<void>((run) => void due.push(run)) };
  below.handler = reader;
  const link = new S2Link(below, area, turns, mode);
  const receive = (bytes: Buffer): void => {
    for (let at = 0; at < bytes.length && !below.paused; at += area.capacity) {
      below.handler.onBytes(bytes.copy(area.buffer, area.headroom, at, at + area.capacity));
    }
  };
  return { below, reader, link, due, receive };
}

const text = Buffer.from('RMSG $G foo.bar 5\r\nhello\r\n'.repeat(200));

test('each write is a whole stream, in every mode', () => {
  for (const mode of ['s2_uncompressed', 's2_fast', 's2_better', 's2_best'] as const) {
    const { link, below } = rig(mode);
    for (const piece of [Buffer.from('PING\r\n'), text]) link.write(piece, 0, piece.length);
    const [ping, long] = below.written as [Buffer, Buffer];
    assert.equal(ping.toString('hex'), 'ff06000053327354774f010a0000ab90cc2450494e470d0a');
    assert.deepEqual(decodeS2Stream(long, 1e6), text);
    const compressed = long.length < text.length / 4;
    assert.equal(compressed, mode !== 's2_uncompressed');
  }
});

test('reads the same wherever the stream is cut', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 300 }), fc.nat(9))),
      fc.array(fc.integer({ min: 1, max: 999 }), { minLength: 1 }),
      (writes, cuts) => {
        const plain = writes.map(([bytes, n]) => Buffer.concat(Array(n + 1).fill(bytes)));
        const wire = Buffer.concat(plain.map((bytes) => encodeS2Stream(bytes)));
        const { reader, receive } = rig();
        for (let at = 0, i = 0; at < wire.length; i++) {
          const size = cuts[i % cuts.length]!;
          receive(wire.subarray(at, at + size));
          at += size;
        }
        assert.deepEqual(reader.bytes, Buffer.concat(plain));
      },
    ),
    { numRuns: 200 },
  );
});

test('what cannot be decoded ends the link, and so does a chunk that claims too much', () => {
  const bomb = encodeS2Stream(Buffer.alloc(1 << 20));
  const huge = Buffer.from('ff06000053327354774f01ffffff', 'hex');
  for (const [bytes, limit] of [
    [Buffer.from('PING\r\nPING\r\n'), undefined],
    [bomb, 64 * 1024],
    [huge, undefined],
  ] as const) {
    const { reader, receive, below, link } = rig();
    link.limitChunks(limit);
    receive(bytes);
    assert.equal(reader.closes.length, 1);
    assert.match(String(reader.closes[0]), /s2: /);
    assert.equal(reader.bytes.length, 0);
    assert.equal(below.ended, 'destroy');
  }
});

test('a reader that pauses gets the rest when it goes on, and the end behind it', async () => {
  const { reader, receive, link, due, below } = rig();
  reader.during = () => link.pause();
  receive(Buffer.concat([encodeS2Stream(text.subarray(0, 500)), encodeS2Stream(text)]));
  assert.equal(reader.bytes.length, 500);
  below.handler.onClose(undefined);
  assert.equal(reader.closes.length, 0);
  reader.during = undefined;
  link.resume();
  for (const run of due.splice(0)) run();
  await Promise.resolve();
  assert.equal(reader.bytes.length, 500 + text.length);
  assert.equal(reader.closes.length, 1);
});

test('much that was sent at once is read over turns of long work', async () => {
  const { reader, link, due, below } = rig();
  const plain = Buffer.alloc(1 << 20, 'x');
  link.feed(encodeS2Stream(plain));
  let turns = 1;
  for (let run = due.shift(); run !== undefined; run = due.shift(), turns++) {
    assert.ok(below.paused && reader.bytes.length <= turns * 133_000);
    run();
    await Promise.resolve();
  }
  assert.deepEqual([turns, reader.bytes.length, below.paused], [8, plain.length, false]);
});

test('what is pending is told in plain bytes', () => {
  const { link, below } = rig();
  below.takes = false;
  for (let i = 0; i < 3; i++) assert.equal(link.write(text, 0, text.length), false);
  assert.equal(link.pendingBytes, 3 * text.length);
  const one = below.written[0]!.length;
  below.pendingBytes = 2 * one;
  assert.equal(link.pendingBytes, 2 * text.length);
  below.pendingBytes = one / 2;
  assert.ok(Math.abs(link.pendingBytes - text.length / 2) < 2);
  below.pendingBytes = 0;
  assert.equal(link.pendingBytes, 0);
});
