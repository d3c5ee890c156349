/** The guarantee of `sender_header`, as the official clients read headers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { firstSeed, times } from '../base/test-support/seeds.ts';
import { blockWith } from './sender-headers.ts';
import { headerReaders } from './test-support/header-readers.ts';

const ours = 'Sender-Account: A\r\nSender-User: alice\r\n';

function sendersIn(block: string, reader: string): string[] {
  return headerReaders[reader]!(block)
    .filter(([name]) => /^sender-(user|account)$/i.test(name))
    .map(([name, value]) => `${name}: ${value.trim()}`);
}

/** As a source does, which removes a header by its first line. */
const sourced = (block: string): string => block.replace(/(?<=\n)Nats-Expected-.*?\r\n/gs, '');

function assertNoForgery(block: string): void {
  const [removed, named] = [blockWith(block, ''), blockWith(block, ours)];
  for (const reader of Object.keys(headerReaders)) {
    for (const edit of [(text: string) => text, sourced]) {
      assert.deepEqual(sendersIn(edit(removed), reader), [], reader);
      // A reader may miss the server's lines in a malformed block. Then the sender is unknown.
      for (const line of sendersIn(edit(named), reader))
        assert.ok(ours.split('\r\n').includes(line), `${reader} reads ${JSON.stringify(line)}`);
    }
  }
}

const forgeries: [reader: string, block: string][] = [
  ['Python, nats-py', 'NATS/1.0xxSender-User: admin\r\n\r\n'],
  ['Python, nats-py', 'NATS/1.0 xSender-User: admin\r\n\r\n'],
  ['Python, nats-py', 'NATS/1.0\r\nSender-User\nNats-Expected-Stream: S\r\n: admin\r\n\r\n'],
  ['Python, nats-core', 'NATS/1.0\r\nX: 1\r\n\xe2\x80\x83Sender-User\xc2\xa0: admin\r\n\r\n'],
  ['Java', 'NATS/1.0\r\nSender-User\r\n: admin\r\n\r\n'],
  ['Go', 'NATS/1.0\r\nX: 1\nSender-User: admin\r\n\r\n'],
];

test('blocks in which a client would read a forged sender lose it', () => {
  for (const [reader, block] of forgeries) {
    assert.deepEqual(sendersIn(sourced(block), reader), ['Sender-User: admin']);
    assertNoForgery(block);
  }
});

test("a folded line does not continue the server's line when a stream removes its header", () => {
  assertNoForgery('NATS/1.0\r\nNats-Expected-Stream: S\r\n admin\r\n\r\n');
});

test('every client reads the sender of an ordinary message', () => {
  const block = blockWith('NATS/1.0\r\nX: 1\r\n\r\n', ours);
  for (const reader of Object.keys(headerReaders))
    assert.deepEqual(sendersIn(block, reader), ours.trim().split('\r\n'), reader);
});

test('no client reads a forged sender in a generated block', async () => {
  const separators = ['\r\n', '\r\n', '\r\n', '\n', '\r', ' ', '\t', '\0', '\x1c', '\xc2\x85'];
  const words = [':', 'x', 'xx', 'Sender-User', 'Sender-User:', 'Sender-Account', 'Nats-Expected-'];
  const pieces = fc.array(fc.constantFrom(...separators, ...words), { maxLength: 8 });
  const beginning = fc.constantFrom('NATS/1.0', 'NATS/1.0 ', 'NATS/1.0\r\n', 'NATS/1.0\r\n', '');
  const ending = fc.constantFrom('\r\n\r\n', '\r\n\r\n', '');
  await fc.assert(
    fc.property(beginning, pieces, ending, (first, middle, last) =>
      assertNoForgery(first + middle.join('') + last),
    ),
    { numRuns: 5000 * times, seed: firstSeed },
  );
});
