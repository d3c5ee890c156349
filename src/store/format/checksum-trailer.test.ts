import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unlessMalformed } from '../keys/keyring.ts';
import { damagedForms } from '../test-support/damaged-forms.ts';
import { withTrailer } from './checksum-trailer.ts';
import { decodeConsumerFile, encodeConsumerState, untouchedConsumer } from './consumer-state.ts';
import { decodeHashWheel, encodeHashWheel, HashWheel } from './hash-wheel.ts';
import { decodeSchedulesDb, encodeSchedulesDb } from './schedules.ts';
import { decodeSourcesDb, encodeSourcesDb } from './sources-db.ts';

const wheel = new HashWheel();
wheel.add(7, 400_000_000, 5);
const state = { ...untouchedConsumer(5), deliveredConsumer: 2, deliveredStream: 300 };
state.pending.set(300, { consumerSequence: 1, timeMs: 1000 });
state.redelivered.set(300, 1);

const files: [name: string, content: Buffer, decode: (file: Buffer) => unknown][] = [
  [
    'o.dat',
    encodeConsumerState(state, 9000),
    (file) => unlessMalformed(() => decodeConsumerFile(file)),
  ],
  ['thw.db', encodeHashWheel(wheel, 8), (file) => decodeHashWheel(file)?.wheel.nextMs()],
  [
    'sched.db',
    encodeSchedulesDb({ stamp: 8, entries: [{ subject: 'a', timeHi: 4, timeLo: 5, sequence: 7 }] }),
    decodeSchedulesDb,
  ],
  [
    'sources.db',
    encodeSourcesDb({ stamp: 8, entries: [{ name: 'O > >', sequence: 7, identity: '' }] }),
    decodeSourcesDb,
  ],
];

for (const [name, content, decode] of files) {
  test(`every flipped bit and every cut of ${name} is noticed, unless only the whole trailer is gone`, () => {
    const file = withTrailer(content);
    assert.deepEqual(decode(file), decode(content));
    assert.deepEqual(
      damagedForms(file).filter((one) => decode(one) !== undefined),
      [content],
    );
  });
}
