import assert from 'node:assert/strict';
import test from 'node:test';
import { AckSubject } from './ack-subject.ts';
import { ackVerbOf, ackVerbs, nakDelay } from './ack-verb.ts';

function parse(subject: string): number[] | undefined {
  const bytes = Buffer.from(`__${subject}__`, 'latin1');
  const ack = new AckSubject();
  if (!ack.parse(bytes, 2, bytes.length - 2)) return undefined;
  return [ack.deliveries, ack.sequence, ack.delivery];
}

test('both forms of subjects are read, others are none', () => {
  const cases: [string, number[] | undefined][] = [
    ['$JS.ACK.S.C.1.22.333.1700000000000000000.5', [1, 22, 333]],
    ['$JS.ACK._.hash.S.C.1.22.333.1700000000000000000.5', [1, 22, 333]],
    ['$JS.ACK.D.hash.S.C.1.22.333.17.5.x.y.z.a.b.c.d.e.f.g', [1, 22, 333]],
    ['$JS.ACK.D.S.C.1.22.333.17.5', undefined],
    ['$JS.ACK.S.C.1.22.333.17', undefined],
    ['$JS.ACK.S.C.1.x.333.17.5', undefined],
    ['$JS.ACK.S.C.1..333.17.5', undefined],
    ['$JS.ACK.S.C.1.0.333.17.5', undefined],
  ];
  for (const [subject, expected] of cases) assert.deepEqual(parse(subject), expected, subject);
});

test('payloads of acknowledgements', () => {
  const cases: [string, number][] = [
    ['', ackVerbs.ack],
    ['+ACK', ackVerbs.ack],
    ['+OK', ackVerbs.ack],
    ['+ACKs', ackVerbs.unknown],
    ['-NAK', ackVerbs.nak],
    ['-NAK 1s', ackVerbs.nak],
    ['+WPI', ackVerbs.progress],
    ['+WPI ', ackVerbs.unknown],
    ['+NXT', ackVerbs.next],
    ['+NXT {"batch":1}', ackVerbs.next],
    ['+TERM', ackVerbs.term],
    ['+TERM why', ackVerbs.term],
    ['hello', ackVerbs.unknown],
    ['+', ackVerbs.unknown],
  ];
  for (const [text, verb] of cases) {
    const bytes = Buffer.from(`..${text}..`);
    assert.equal(ackVerbOf(bytes, 2, bytes.length - 2), verb, text);
  }
});

test('delays of naks', () => {
  const complaints: string[] = [];
  const delay = (text: string) => nakDelay(text, (bad) => complaints.push(bad));
  assert.equal(delay(''), undefined);
  assert.equal(delay(' 1.5s'), 1_500_000_000n);
  assert.equal(delay(' {"delay": 1000}'), 1000n);
  assert.equal(delay(' {}'), 0n);
  assert.deepEqual(complaints, []);
  assert.equal(delay(' soon'), undefined);
  assert.equal(delay(' {"delay": "1s"}'), undefined);
  assert.equal(delay(' {'), undefined);
  assert.equal(complaints.length, 3);
});
