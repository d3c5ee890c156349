import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate } from 'mqtt-packet';
import * as fc from '../../base/test-support/fast-check.ts';
import { firstSeed, times } from '../../base/test-support/seeds.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isInsertableSubject } from '../../subject/validate.ts';
import { linesOfProperties, propertiesOfLines } from '../message/property-lines.ts';
import { Framer } from './framer.ts';
import { allocateBytes } from './span.ts';
import { subjectOfTopic, topicOfSubject } from './topic.ts';

const runs = { seed: firstSeed, numRuns: 300 * times };
const textOf = (...pieces: string[]) =>
  fc.array(fc.constantFrom(...pieces)).map((list) => wireSubject(list.join('')));

test('every topic comes back from its subject', async () => {
  await fc.assert(
    fc.property(textOf(...'/.aü$ \t\r\n\f\x7f%', '%20').filter(Boolean), (topic) => {
      const subject = subjectOfTopic(topic);
      assert.doesNotMatch(subject, /[ \t\r\n\f\x7f]/);
      assert.ok(isInsertableSubject(subject));
      assert.equal(topicOfSubject(subject), topic);
    }),
    runs,
  );
});

test('properties come back from their headers, and none becomes a header that steers the server', async () => {
  const text = textOf(
    'Nats-TTL',
    'nmqtt-pub',
    'Content-Type',
    'a',
    ':',
    ' ',
    '\r\n',
    '%41',
    '=',
    'à',
  );
  const user = fc.array(fc.tuple(text, text), { minLength: 1 });
  await fc.assert(
    fc.property(user, text, text, (user, contentType, correlationData) => {
      const lines = linesOfProperties({ user, contentType, correlationData });
      assert.doesNotMatch(lines, /^(nats-|nmqtt-pub)|\r\n\r\n/im);
      assert.deepEqual(propertiesOfLines(lines), { user, contentType, correlationData });
    }),
    runs,
  );
});

test('packets do not depend on how the bytes arrive, nor on pauses', async () => {
  const payloads = fc.array(fc.string({ maxLength: 300, size: 'max' }));
  const steps = fc.iterator(fc.tuple(fc.integer({ min: 1, max: 200 }), fc.boolean()), {
    minLength: Infinity,
  });
  await fc.assert(
    fc.property(payloads, steps, (payloads, steps) => {
      const got: string[] = [];
      const target = {
        v5: false,
        takesPackets: true,
        validatePacket: () => true,
        beginDrop: () => () => {},
        processPacket(_: number, body: { rest: { text(): string } }) {
          got.push(body.rest.text().slice(3));
          target.takesPackets = steps.next().value![1];
        },
      };
      const framer = new Framer(target);
      const resume = () => {
        target.takesPackets = true;
        framer.resume();
      };
      const area = { ...allocateBytes(264), headroom: 64 };
      const bytes = Buffer.concat(
        payloads.map((payload) =>
          generate({ cmd: 'publish', topic: 't', payload, qos: 0, dup: false, retain: false }),
        ),
      );
      for (let at = 0; at < bytes.length;) {
        const [size, resumes] = steps.next().value!;
        framer.parse(area, bytes.copy(area.buffer, 64, at, (at += size)));
        area.buffer.fill(0xff);
        if (resumes) resume();
      }
      while (!target.takesPackets) resume();
      assert.deepEqual(got, payloads);
      assert.equal(framer.bufferedBytes, 0);
    }),
    runs,
  );
});
