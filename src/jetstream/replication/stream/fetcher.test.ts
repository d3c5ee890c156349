import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCorrection } from './correction.ts';
import { Fetcher } from './fetcher.ts';
import { encodeGap, encodeMessage, encodeSkip, type MessageOp } from './stream-op.ts';

const message = (number: number): Buffer =>
  encodeMessage(
    { number, subject: 'S', reply: '' },
    { header: undefined, payload: Buffer.from(`m${number}`), timeHi: 0, timeLo: 1 },
  );
const end = Buffer.alloc(0);
const correction = encodeCorrection(7, Buffer.from('state'));

/** Asks for the sequences 3 to 6, and returns what the receiver has got, as it looks afterwards. */
async function fetched(responses: readonly Buffer[]): Promise<string> {
  let deliver = (..._args: unknown[]): void => {};
  const sub = { closed: false };
  const system = {
    subscribe(_subject: string, handler: typeof deliver) {
      deliver = handler;
      return sub;
    },
    unsubscribe: () => (sub.closed = true),
    publish(subject: string) {
      if (subject === 'sync') for (const bytes of responses) deliver('', '', undefined, bytes);
      return 0;
    },
  };
  const fetcher = new Fetcher({
    stream: { host: {}, account: { ids: { next: () => 'id' } } },
    group: { core: { describe: () => ({ term: 1 }) } },
    parts: { system, syncSubject: 'sync', groups: { self: 'self' } },
  } as never);
  const taken: [number, MessageOp | undefined][] = [];
  let ending = 'open';
  await fetcher.fetch(
    { first: 3, last: 6, index: 7 },
    {
      keepsMessages: true,
      next: () => (taken.at(-1)?.[0] ?? 2) + 1,
      take: (last, msg) => taken.push([last, msg]) > 0,
      onEnd: (bytes) => (ending = bytes === undefined ? 'end' : 'correction'),
    },
  );
  return [...taken.map(([last, msg]) => msg?.payload ?? `gap${last}`), ending].join(' ');
}

// biome-ignore format: a table
const cases: [string, Buffer[], string][] = [
  ['messages and gaps arrive in order',       [message(3), encodeSkip(4), encodeGap(5, 5), message(6), correction], 'm3 gap4 gap5 m6 correction'],
  ['a nats-server ends without a correction', [encodeGap(3, 5), message(6), end],                                   'gap5 m6 end'],
  ['nothing behind a hole is taken',          [message(3), message(5), message(4), end],                            'm3 open'],
  ['a second sender adds nothing twice',      [message(3), message(3), encodeGap(3, 5), message(4), message(6)],    'm3 gap5 m6 open'],
  ['nothing beyond the range is taken',       [encodeGap(1, 9), message(7), end],                                   'gap6 end'],
  ['a message that is cut off ends it',       [message(3), message(4).subarray(0, 20), message(4)],                 'm3 end'],
];

for (const [name, responses, expected] of cases)
  test(name, async () => assert.equal(await fetched(responses), expected));
