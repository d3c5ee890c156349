import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import type { InboundMsg } from './inbound-msg.ts';
import type { MessageForm, PeerArguments } from './peer-line.ts';
import {
  type MessageOperation,
  type PeerOperation,
  type PeerOperations,
  PeerParser,
} from './peer-parser.ts';

const headroom = 16 * 1024;
const area = Buffer.alloc(headroom + 64 * 1024 + 64);
const view = new DataView(area.buffer, area.byteOffset, area.length);

/** Writes down what the parser says, in full. */
class Listener implements PeerOperations {
  readonly said: string[] = [];
  closed = false;
  switching = false;
  lineMax = 4096;
  messageMax = 1 << 20;
  private readonly parser = new PeerParser(this);

  formOf(operation: MessageOperation): MessageForm {
    return { origin: operation === 'LMSG', account: true, header: operation !== 'RMSG' };
  }

  onLine(operation: PeerOperation, buffer: Buffer, start: number, end: number): void {
    this.said.push(`${operation}|${buffer.latin1Slice(start, end)}`);
  }

  onMessage(msg: InboundMsg, args: PeerArguments): void {
    const account = msg.buffer.latin1Slice(args.accountStart, args.accountEnd);
    const origin = msg.buffer.latin1Slice(args.originStart, args.originEnd);
    const queues = ['q', 'other'].filter((name) => msg.chosenQueues()?.has(name)).join();
    const header = msg.header()?.toString('latin1') ?? '-';
    const parts = [origin, account, msg.subject(), msg.reply(), queues, header];
    this.said.push(`${parts.join('|')}|${msg.payload().toString('latin1')}`);
  }

  onViolation(reason: string): void {
    this.said.push(`!${reason}`);
    this.closed = true;
  }

  read(bytes: Buffer, cuts: readonly number[]): string[] {
    for (let at = 0, i = 0; at < bytes.length; i++) {
      const size = Math.min(cuts[i % cuts.length]!, 64 * 1024);
      const count = bytes.copy(area, headroom, at, Math.min(bytes.length, at + size));
      this.parser.parse({ buffer: area, view, headroom }, count);
      at += count;
    }
    assert.ok(this.parser.bufferedBytes <= this.messageMax + this.lineMax + 64);
    return this.said;
  }
}

const blank = fc.constantFrom(' ', ' ', ' ', '  ', '\t');
const payload = fc.oneof(
  fc.string({ unit: 'binary-ascii', maxLength: 40 }),
  fc.integer({ min: 1, max: 30_000 }).map((n) => 'RMSG $G a 1\r\n'.repeat(n).slice(0, n)),
);
const target = fc.constantFrom('', 'reply', '+ reply q', '+ reply q other', '| q', '| other q');

const message = fc.tuple(blank, target, payload, fc.nat(3)).map(([gap, to, body, kind]) => {
  const header = kind === 0 ? '' : 'NATS/1.0\r\nA: b\r\n\r\n';
  const sizes = [...(kind === 0 ? [] : [header.length]), header.length + body.length];
  const start = kind === 2 ? ['LMSG', 'leaf', 'A'] : [kind === 0 ? 'RMSG' : 'HMSG', 'A'];
  const words = [...start, 'foo.bar', ...to.split(' ').filter((word) => word !== ''), ...sizes];
  return `${words.join(gap)}\r\n${header}${body}\r\n`;
});
const line = fc.constantFrom(
  'PING\r\n',
  'PONG\r\n',
  'RS+ A foo.bar q 3\r\n',
  'RS- A foo.bar\n',
  'LS+ leaf A foo\r\n',
  'ls- leaf A foo\r\n',
  'INFO {"server_id":"N"} \r\n',
  "-ERR 'no'\r\n",
  '+OK\r\n',
  'A- X\r\n',
);
const cuts = fc.array(
  fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 10, max: 9999 })),
  {
    minLength: 1,
    maxLength: 8,
  },
);

test('what is said does not depend on where the stream is cut', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(message, line), { maxLength: 12 }), cuts, (parts, sizes) => {
      const bytes = Buffer.from(parts.join(''), 'latin1');
      const whole = new Listener().read(bytes, [64 * 1024]);
      assert.equal(whole.length, parts.length);
      assert.ok(!whole.some((said) => said.startsWith('!')));
      assert.deepEqual(new Listener().read(bytes, sizes), whole);
    }),
    { numRuns: 300 },
  );
});

test('every form of a message is understood', () => {
  const read = (text: string) => new Listener().read(Buffer.from(text, 'latin1'), [7]);
  assert.deepEqual(read('RMSG $G foo 2\r\nhi\r\n'), ['|$G|foo|||-|hi']);
  assert.deepEqual(read('RMSG A foo + back q 2\r\nhi\r\n'), ['|A|foo|back|q|-|hi']);
  assert.deepEqual(read('RMSG A foo | other 0\r\n\r\n'), ['|A|foo||other|-|']);
  assert.deepEqual(read('LMSG leaf A foo 0 2\r\nhi\r\n'), ['leaf|A|foo|||-|hi']);
});

test('hostile input is refused, never thrown at, and holds no memory', async () => {
  const noise = fc.oneof(fc.string({ unit: 'binary-ascii', maxLength: 60 }), message, line);
  const sizes = fc.constantFrom('-1', '99999999999', '1 0', '+ 1', 'x', '1048577', '3 2');
  const bad = fc.tuple(fc.constantFrom('RMSG', 'HMSG', 'LMSG'), sizes);
  const broken = bad.map(([operation, size]) => `${operation} A foo ${size}\r\n`);
  await fc.assert(
    fc.property(fc.array(fc.oneof(noise, broken), { maxLength: 9 }), cuts, (parts, at) => {
      const bytes = Buffer.from(parts.join(''), 'latin1');
      const said = new Listener().read(bytes, at);
      const end = said.findIndex((one) => one.startsWith('!'));
      assert.ok(end < 0 || end === said.length - 1, 'nothing is read behind a violation');
    }),
    { numRuns: 500 },
  );
  const endless = new Listener().read(Buffer.alloc(20_000, 'RS+ A '), [500]);
  assert.deepEqual(endless, ['!maximum control line exceeded']);
});

test('a CR inside a line separates, and gets into no name', () => {
  const said = new Listener().read(Buffer.from('RMSG \rA fo\ro 2\r\nhi\r\n'), [4096]);
  assert.deepEqual(said, ['|A|fo|o||-|hi']);
});
