import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { buildMsg } from './build-msg.ts';
import { withSender } from './sender-headers.ts';

const ours = 'Sender-Account: A\r\nSender-User: alice\r\n';

function rewritten(header: string | undefined, lines: string): string | undefined {
  const block = header === undefined ? undefined : Buffer.from(header, 'latin1');
  const msg = withSender(buildMsg('a', 'back', Buffer.from('body'), block), lines);
  assert.deepEqual([msg.subject(), msg.reply(), msg.payload().toString()], ['a', 'back', 'body']);
  return msg.header()?.latin1Slice();
}

test('the lines come first, and the other headers stay as they are', () => {
  assert.equal(rewritten(undefined, ours), `NATS/1.0\r\n${ours}\r\n`);
  const others = 'X: 1\r\n folded\r\nSender-Username: b\r\nY: Sender-User: c\r\n\r\n';
  assert.equal(
    rewritten(`NATS/1.0 404 No\r\n${others}`, ours),
    `NATS/1.0 404 No\r\n${ours}${others}`,
  );
  assert.equal(rewritten(`NATS/1.0\r\n${others}`, ''), `NATS/1.0\r\n${others}`);
});

test('a header that has nothing else goes altogether', () => {
  assert.equal(rewritten('NATS/1.0\r\nsender-user: x\r\n more\r\n\r\n', ''), undefined);
});

test("a folded line cannot continue the server's line", () => {
  assert.equal(
    rewritten('NATS/1.0\r\n -admin\r\nX: 1\r\n\r\n', ours),
    `NATS/1.0\r\n${ours}X: 1\r\n\r\n`,
  );
});

/** What a lenient reader finds: it joins folded lines, trims names, and decodes the user properties of MQTT. */
function sendersIn(block: string, lineEnd: RegExp): string[] {
  const lines = block
    .split(lineEnd)
    .join('\0\0')
    .replace(/\0\0[ \t]/g, ' ')
    .split('\0\0');
  return lines.flatMap((line) => {
    const [, name = '', value = ''] = /^([^:]*):(.*)$/s.exec(line) ?? [];
    const isProperty = name.trim().toLowerCase() === 'nmqtt-user';
    const [key = '', text = ''] = isProperty ? unescape(value).split('=') : [name, value];
    return /^sender-(user|account)$/i.test(key.trim()) ? [`${key}:${text}`] : [];
  });
}

test('no spelling lets a sender through', async () => {
  const piece = fc.constantFrom(
    ...[
      'NATS/1.0',
      '\r\n',
      '\r\n',
      '\r\n',
      '\n',
      '\r',
      ' ',
      '\t',
      '\v',
      '\xa0',
      ':',
      ': ',
      'x',
      '=',
    ],
    ...[
      'Sender-User',
      'Sender-User:',
      'sENDER-aCCOUNT:',
      'Nmqtt-User:',
      'Sender%2DUser=',
      'Sender-',
    ],
  );
  const header = fc.array(piece, { minLength: 1, maxLength: 12 }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(header, fc.boolean(), (text, isWellFormed) => {
      const block = isWellFormed ? `NATS/1.0\r\n${text}\r\n\r\n` : text;
      for (const lineEnd of [/\r\n/, /\r?\n/, /\r\n|\r|\n/]) {
        assert.deepEqual(sendersIn(rewritten(block, '') ?? '', lineEnd), []);
        assert.deepEqual(sendersIn(rewritten(block, ours)!, lineEnd), ours.trim().split('\r\n'));
      }
    }),
    { numRuns: 20_000 },
  );
});
