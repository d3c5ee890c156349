import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { HeaderScan, type HeaderSlot, headerNames, headers, statusFound } from './header-scan.ts';

/** The obvious way: the first line that is `name:`, blanks before the value cut. */
function searched(block: string, name: string): string | undefined {
  const at = block.indexOf(`\r\n${name}:`);
  if (at < 0) return undefined;
  const start = at + name.length + 3;
  const end = block.indexOf('\r\n', start);
  return block.slice(start, end < 0 ? undefined : end).replace(/^ +/, '');
}

const name = fc.oneof(
  fc.constantFrom(...headerNames),
  fc.constantFrom(...headerNames).map((known) => known.toLowerCase()),
  fc.constantFrom(...headerNames).map((known) => `${known}x`),
  fc.constantFrom(...headerNames).map((known) => known.slice(0, -1)),
  fc.constantFrom('A', 'Nats-', 'Nats-Other', '', 'X-Nats-Msg-Id'),
);
const text = fc.string({ unit: fc.constantFrom(...'aN :-1\r\n\xff'), maxLength: 12 });
const line = fc.oneof(
  fc.tuple(name, fc.constantFrom(':', ': ', ':   ', ' :', ''), text).map((parts) => parts.join('')),
  text,
);
const block = fc
  .tuple(fc.constantFrom('', ' 100', ' 404 No'), fc.array(line, { maxLength: 6 }))
  .map(([status, lines]) => `NATS/1.0${status}\r\n${lines.join('\r\n')}\r\n\r\n`);

test('a scan finds what a search by name finds', async () => {
  const scan = new HeaderScan();
  await fc.assert(
    fc.property(block, fc.nat(9), (written, offset) => {
      const bytes = Buffer.from(
        `${'x'.repeat(offset)}${written}Nats-Msg-Id: payload\r\n`,
        'latin1',
      );
      scan.scan(bytes, offset, offset + written.length);
      for (const [slot, known] of headerNames.entries()) {
        const expected = searched(written, known);
        assert.equal(scan.has(slot as HeaderSlot), expected !== undefined, known);
        assert.equal(scan.text(slot as HeaderSlot), expected ?? '', known);
      }
      assert.equal((scan.found & statusFound) !== 0, written.indexOf('\r\n') > 8);
    }),
    { numRuns: 500 },
  );
});

test('numbers are digits', () => {
  const scan = new HeaderScan();
  const number = (value: string): number | undefined => {
    const bytes = Buffer.from(`NATS/1.0\r\nNats-Expected-Last-Sequence:${value}\r\n\r\n`);
    scan.scan(bytes, 0, bytes.length);
    return scan.number(headers.expectedLastSeq);
  };
  assert.deepEqual([' 12', '0', '', ' ', '-1', '1x', '1 '].map(number), [
    ...[12, 0, undefined, undefined],
    ...[-1, -1, -1],
  ]);
});
