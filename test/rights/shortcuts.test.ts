/** The code on the hot path, against the plain code that it stands for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Json, objectOf } from '../../src/base/foreign-json.ts';
import { decodeRequest, GoDecodeError } from '../../src/base/go-struct-decode.ts';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { buildMsg } from '../../src/deliver/build-msg.ts';
import { consumerRequestShape } from '../../src/jetstream/config/config-shapes.ts';
import {
  decodeDirectRequest,
  noRequest,
} from '../../src/jetstream/stream/direct/direct-request.ts';
import { locate } from '../../src/rights/decide.ts';
import { flatConfigIn } from '../../src/rights/flat-create.ts';
import { asksForSequence, Lanes } from '../../src/rights/lanes.ts';
import { intersection, SubjectSet } from '../../src/rights/subject-set.ts';
import { matchesSubject } from '../../src/subject/match.ts';
import { inbox, policyWith, requestTo, settle } from './pure.ts';

const tokens = (...words: string[]) =>
  fc.array(fc.constantFrom(...words), { minLength: 1, maxLength: 3 }).map((all) => all.join('.'));
const literal = tokens('a', 'ab', 'b', '\xe9');
const pattern = fc
  .tuple(tokens('a', 'ab', '\xe9', '*'), fc.constantFrom('', '.>'))
  .map((two) => two.join(''));

test('a set of subjects matches bytes as the plain matcher does', async () => {
  const patterns = fc.array(pattern, { maxLength: 40, size: 'max' });
  await fc.assert(
    fc.property(patterns, literal, (all, subject) => {
      for (const some of [all, all.slice(0, 1)]) {
        const set = new SubjectSet(some.map((one) => ({ subject: one, rule: '' })));
        const bytes = Buffer.from(`.${subject}.`, 'latin1');
        const expected = some.some((one) => matchesSubject(one, subject));
        assert.equal(set.matchesBytes(bytes, 1, bytes.length - 1), expected);
      }
    }),
    { numRuns: 1000 },
  );
});

test('the intersection of two filters matches what both match', async () => {
  await fc.assert(
    fc.property(pattern, pattern, literal, (a, b, subject) => {
      const both = intersection(a, b);
      const expected = matchesSubject(a, subject) && matchesSubject(b, subject);
      assert.equal(both !== undefined && matchesSubject(both, subject), expected);
    }),
    { numRuns: 3000 },
  );
});

test('a lane passes only what the table allows', async () => {
  const allow = [
    '$RIGHT.buckets.b.write.k',
    '$RIGHT.buckets.b.read.x.>',
    '$RIGHT.consumers.KV_b.c.work',
  ];
  const policies = [
    policyWith({ allow, deny: ['pay.>'] }, ['$KV.b.x.k']),
    policyWith({ deny: ['pay.>'] }, ['$KV.b.x.>']),
  ];
  const subject = fc.oneof(
    fc.tuple(
      fc.constantFrom(
        '$KV.b.',
        '$JS.API.DIRECT.GET.KV_b.$KV.b.',
        '$JS.API.CONSUMER.MSG.NEXT.KV_b.',
      ),
      tokens('k', 'k', 'x', 'c', 'own', '*', '>', ''),
    ),
    fc.tuple(
      fc.constantFrom('$JS.ACK.KV_b.c.', '$JS.ACK.KV_b.own.', '$JS.ACK.KV_b.c.S.other.'),
      fc.constantFrom('1.1.1.1.1', '1.1.1.1.1', '1', '1..>'),
    ),
  );
  const request = fc
    .tuple(
      subject,
      fc.constantFrom('', '', '+NXT', '{"seq":1}'),
      fc.constantFrom(
        inbox,
        inbox,
        '',
        '_INBOX.a',
        '_INBOX.abcdef.ghijkl',
        '_INBOX.abcde.fghijkl',
        'pay.x',
      ),
    )
    .map(([parts, body, reply]) => requestTo(parts.join(''), body, reply));
  let passed = 0;
  await fc.assert(
    fc.property(
      fc.constantFrom(...policies),
      fc.array(request, { minLength: 60, maxLength: 60 }),
      (policy, requests) => {
        const lanes = new Lanes(policy);
        for (const one of requests) {
          const verdict = settle(policy, one);
          const isAllowed = 'rule' in verdict && verdict.review === undefined;
          if (lanes.find(buildMsg(one.subject, one.reply, one.payload, undefined), 0)) {
            passed++;
            assert.ok(isAllowed, `${one.subject} ${one.reply} ${one.payload}`);
          } else if (isAllowed) lanes.open(one.subject, locate(one), 1);
        }
      },
    ),
  );
  assert.ok(passed > 100, `${passed}`);
});

test('no lane for acknowledgements passes a request to a domain named ACK', () => {
  const lanes = new Lanes(policyWith({}, ['$KV.b.x.>']));
  const ack = requestTo('$JS.ACK.API.DIRECT.1.1.1.1.1');
  lanes.open(ack.subject, locate(ack), 1);
  const find = (subject: string) => lanes.find(buildMsg(subject, inbox, ack.payload, undefined), 0);
  assert.ok(find(ack.subject));
  assert.equal(find('$JS.ACK.API.DIRECT.GET.KV_b'), undefined);
});

test('a get that takes the lane asks only for a sequence', () => {
  const of = (body: string): boolean =>
    asksForSequence(buildMsg('get', inbox, Buffer.from(body), undefined));
  for (const seq of [1, 90, 10 ** 15 - 1]) {
    const body = JSON.stringify({ seq });
    assert.ok(of(body));
    assert.deepEqual(decodeDirectRequest(Buffer.from(body)), { ...noRequest, seq });
  }
  const others = ['', '-1', '1.0', '1e3', '"1"', '1,"batch":9', '1,"no_hdr":true'];
  for (const body of ['', '{"seq":', '{"seq":12', ...others.map((one) => `{"seq":${one}}`)])
    assert.equal(of(body), false, body);
});

test('a flat request for a consumer has the filter and the deliver subject that JetStream reads', async () => {
  const usual = fc.constantFrom(
    '"filter_subject":"a.>"',
    '"filter_subject":""',
    '"deliver_subject":"b"',
    '"deliver_subject":"c"',
    '"name":"n"',
    '"max_deliver":-1',
    '"mem_storage":true',
    '"unknown":1',
  );
  const odd = fc.constantFrom(
    '"FILTER_SUBJECT":"d"',
    '"filter_\\u0073ubject":"e"',
    '"filter_\u017fubject":"f"',
    '"filter_subject":null',
    '"filter_subject":7',
    '"filter_subject":"\\ud800"',
    '"filter_subjects":["g"]',
    '"filter_subjects":"h"',
    '"metadata":{"tnatsd.dead_letter":"all"}',
    '"metadata":"i"',
    '"max_deliver":01',
    '"config":{"name":"m"}',
    '"config":1',
    '"config":null',
  );
  const members = fc.array(fc.oneof({ arbitrary: usual, weight: 4 }, odd), { maxLength: 3 });
  const decoded = (payload: Buffer): Json | undefined => {
    try {
      return objectOf(decodeRequest(payload, consumerRequestShape, false).config);
    } catch (error) {
      if (error instanceof GoDecodeError) return undefined;
      throw error;
    }
  };
  let compared = 0;
  await fc.assert(
    fc.property(members, members, members, (before, inside, after) => {
      const payload = Buffer.from(`{${[...before, `"config":{${inside}}`, ...after]}}`);
      const [flat, config] = [flatConfigIn(payload), decoded(payload)];
      if (flat === undefined || config === undefined) return;
      compared++;
      for (const key of [
        'name',
        'filter_subject',
        'filter_subjects',
        'deliver_subject',
        'metadata',
      ])
        assert.equal(flat[key], config[key], `${payload}`);
    }),
    { numRuns: 3000 },
  );
  assert.ok(compared > 300, `${compared}`);
});
