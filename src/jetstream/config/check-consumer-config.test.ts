/** What limits and other consumers say; the rules of single fields are recorded (test/conformance/jetstream). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GoInt } from '../../base/go-struct-decode.ts';
import { ApiError } from '../errors/api-error.ts';
import { checkConsumerCapacity, type Neighbour } from './check-consumer-capacity.ts';
import { checkConsumerConfig } from './check-consumer-config.ts';
import { checkConsumerUpdate, sameConsumerConfig } from './check-consumer-update.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { setConsumerDefaults } from './consumer-defaults.ts';
import type { ConsumerRules } from './consumer-rules.ts';
import { consumerConfigOf, streamConfigOf } from './decode-config.ts';
import type { StreamConfig } from './stream-config.ts';

interface Given {
  readonly stream?: Partial<StreamConfig>;
  readonly rules?: Partial<ConsumerRules>;
  readonly others?: readonly Neighbour[];
  readonly pedantic?: boolean;
}

function rulesOf({ stream = {}, rules = {} }: Given): ConsumerRules {
  const { max_consumers = -1 } = stream;
  return {
    stream: streamConfigOf({
      name: 'S',
      subjects: ['s.>'],
      num_replicas: 1,
      ...stream,
      max_consumers,
    }),
    maxRequestBatch: 0,
    maxAckPending: 0,
    defaultMaxConsumers: 0,
    account: { maxAckPending: -1, maxConsumers: -1 },
    ...rules,
  };
}

/** The configuration with its defaults, or the number of the error. */
function checked(given: Given, config: Partial<ConsumerConfig>): ConsumerConfig | number {
  const rules = rulesOf(given);
  const complete = consumerConfigOf({ name: 'C', ...config });
  try {
    setConsumerDefaults(complete, rules, given.pedantic === true);
    checkConsumerConfig(complete, rules);
    checkConsumerCapacity(complete, rules, () => given.others ?? []);
    return complete;
  } catch (error) {
    assert.ok(error instanceof ApiError);
    return error.errCode;
  }
}

const neighbour = (name: string, config: Partial<ConsumerConfig> = {}): Neighbour => ({
  name,
  config: consumerConfigOf({ name, ack_policy: 'explicit', ...config }),
});

const explicit: Partial<ConsumerConfig> = { ack_policy: 'explicit' };
const pendingOf = (given: Given, more: Partial<ConsumerConfig> = {}): GoInt | undefined => {
  const result = checked(given, { ...explicit, ...more });
  return typeof result === 'number' ? result : result.max_ack_pending;
};

test('max_ack_pending: the strictest of server, account and stream is the default and the limit', () => {
  assert.equal(pendingOf({}), 1000);
  assert.equal(pendingOf({ rules: { maxAckPending: 500 } }), 500);
  assert.equal(pendingOf({ rules: { maxAckPending: 5000 } }), 1000);
  const account = { maxAckPending: 200, maxConsumers: -1 };
  assert.equal(pendingOf({ rules: { maxAckPending: 500, account } }), 200);
  const stream = { consumer_limits: { max_ack_pending: 50 } };
  assert.equal(pendingOf({ stream, rules: { account } }), 50);
  assert.equal(pendingOf({ stream, pedantic: true }), 10157);
  assert.equal(pendingOf({ rules: { maxAckPending: 500 } }, { max_ack_pending: 501 }), 10121);
  assert.equal(pendingOf({ rules: { account } }, { max_ack_pending: 201 }), 10121);
  assert.equal(pendingOf({ stream }, { max_ack_pending: 51 }), 10121);
  assert.equal(pendingOf({ rules: { account } }, { max_ack_pending: -1 }), -1);
});

test('max_batch and inactive_threshold', () => {
  const server = { rules: { maxRequestBatch: 100 } };
  assert.equal((checked(server, {}) as ConsumerConfig).max_batch, 100);
  assert.equal(checked({ ...server, pedantic: true }, {}), 10157);
  assert.equal(checked(server, { max_batch: 101 }), 10125);
  assert.equal((checked(server, { deliver_subject: 'd' }) as ConsumerConfig).max_batch, undefined);
  const stream = { consumer_limits: { inactive_threshold: 10n } };
  assert.equal((checked({ stream }, {}) as ConsumerConfig).inactive_threshold, 10n);
  assert.equal(checked({ stream }, { inactive_threshold: 11n }), 10153);
  assert.equal(checked({ stream, pedantic: true }, {}), 10157);
});

test('the number of consumers: direct ones and those of sources do not count', () => {
  const others = [
    neighbour('A'),
    neighbour('B', { direct: true }),
    neighbour('D', { sourcing: true }),
  ];
  assert.equal(checked({ others, stream: { max_consumers: 1 } }, {}), 10026);
  assert.notEqual(checked({ others, stream: { max_consumers: 2 } }, {}), 10026);
  const account = { maxAckPending: -1, maxConsumers: 1 };
  assert.equal(checked({ others, rules: { account }, stream: { max_consumers: 2 } }, {}), 10026);
  assert.equal(checked({ others, rules: { defaultMaxConsumers: 1 } }, {}), 10026);
  const both = { others, rules: { defaultMaxConsumers: 1 }, stream: { max_consumers: 2 } };
  assert.notEqual(checked(both, {}), 10026);
  const more = { direct: true, deliver_subject: 'd' };
  assert.notEqual(checked({ others, stream: { max_consumers: 1 } }, more), 10026);
});

test('work queues: each message for one consumer, all of them, acknowledged', () => {
  const stream = { retention: 'workqueue' } as const;
  const filtered = [neighbour('A', { filter_subject: 's.a' })];
  const queue = (more: Partial<ConsumerConfig>, others = filtered): ConsumerConfig | number =>
    checked({ stream, others }, { ...explicit, ...more });
  assert.equal(queue({}), 10099);
  assert.equal(queue({ filter_subject: 's.*' }), 10100);
  assert.equal(queue({ filter_subjects: ['s.b', 's.a'] }), 10100);
  assert.equal(typeof queue({ filter_subjects: ['s.b', 's.c'] }), 'object');
  assert.equal(queue({ filter_subject: 's.b' }, [neighbour('A')]), 10100);
  assert.equal(
    typeof queue({ filter_subject: 's.b' }, [neighbour('A', { direct: true })]),
    'object',
  );
  assert.equal(queue({ ack_policy: 'all', filter_subject: 's.b' }), 10098);
  assert.equal(queue({ ack_policy: 'none', deliver_subject: 'd' }), 10098);
  assert.equal(queue({ ack_policy: 'none' }), 10084);
  assert.equal(queue({ deliver_policy: 'new' }, []), 10101);
  assert.equal(
    checked({ stream, rules: {} }, { ...explicit, num_replicas: 1 }) instanceof Object,
    true,
  );
});

test('what was allowed when it was made is not checked against the replicas of the stream', () => {
  const stream = { retention: 'interest', num_replicas: 3 } as const;
  assert.equal(checked({ stream }, { num_replicas: 1 }), 10134);
  assert.equal(
    typeof checked({ stream, rules: { recovering: true } }, { num_replicas: 1 }),
    'object',
  );
});

test('updates: times are compared as times, and a deliver subject is held by who listens', () => {
  const at = consumerConfigOf({
    opt_start_time: '2026-01-01T02:00:00+02:00',
    deliver_subject: 'd',
  });
  const same = consumerConfigOf({ ...at, opt_start_time: '2026-01-01T00:00:00Z' });
  checkConsumerUpdate(at, same, true);
  assert.equal(sameConsumerConfig(at, same), false);
  const other = consumerConfigOf({ ...at, deliver_subject: 'e' });
  checkConsumerUpdate(at, other, false);
  assert.throws(() => checkConsumerUpdate(at, other, true), /consumer name already in use/);
  const later = consumerConfigOf({ ...at, opt_start_time: undefined });
  assert.throws(() => checkConsumerUpdate(at, later, false), /start time can not be updated/);
});

test('what servers write into the metadata makes no difference', () => {
  const stored = consumerConfigOf({ metadata: new Map([['_nats.req.level', '0']]) });
  const asked = consumerConfigOf({
    metadata: new Map([
      ['_nats.ver', '2.0'],
      ['_nats.req.level', '1'],
    ]),
  });
  assert.ok(sameConsumerConfig(asked, stored));
  const tagged = consumerConfigOf({ metadata: new Map([['a', 'b']]) });
  assert.ok(!sameConsumerConfig(tagged, stored));
});
