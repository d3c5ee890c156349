/** Every option of a stream, in files and in memory. The stream is empty when its check begins. */
import assert from 'node:assert/strict';
import type { Json } from '../../replication/harness/js-client.ts';
import { type History, type Place, putStream, type Trial } from './trial.ts';

type Headers = Record<string, string | number>;
/** Resolves with what is compared. */
type Step = (place: Place) => Promise<unknown>;

/** In all texts, `@` stands for the name of the stream. */
const named = (value: object, { stream }: Place): Json =>
  JSON.parse(JSON.stringify(value).replace(/@(?!at )/g, stream));

/** Gives the error code, or else the value of a counter, or else the sequence. */
const publish =
  (token: string, headers: Headers = {}, body = 'x'.repeat(100)): Step =>
  async (place) => {
    const options = { headers: named(headers, place), timeoutMs: 2000 };
    const response = await place.client.ask(`${place.stream}.${token}`, body, options);
    return response?.error?.err_code ?? response?.val ?? response?.seq;
  };

/** Gives the error code, or else 0. */
const request =
  (subject: string, body: object | string = ''): Step =>
  async (place) => {
    const [to, json] = named([subject, body], place);
    return (await place.client.tryApi(to, json)).error?.err_code ?? 0;
  };

/** Gives the last token of the subject of each stored message, after so many seconds. */
const storedAfter =
  (seconds: number): Step =>
  async ({ cluster, client, stream }) => {
    await cluster.sleep(seconds * 1000);
    const { state } = await client.api(`STREAM.INFO.${stream}`, { subjects_filter: '>' });
    return Object.entries<number>(state.subjects ?? {})
      .map(([subject, count]) => subject.at(-1)!.repeat(count))
      .sort()
      .join('');
  };

const addConsumer = (name: string, options = {}): Step =>
  request(`CONSUMER.CREATE.@.${name}`, {
    stream_name: '@',
    config: { durable_name: name, ack_policy: 'explicit', ...options },
  });

const consumeOne: Step = async ({ client, stream }) =>
  client.ack((await client.fetch(stream, 'C'))[0]!);

const getDirectly =
  (prefix = ''): Step =>
  async ({ client, stream }) =>
    (await client.request(`$JS.API.DIRECT.GET.${prefix}${stream}`, { seq: 1 }))?.payload.length;

/** Gives the size of what a subscriber of `out.@.a` gets for a published message. */
const republished: Step = async (place) => {
  const copies = place.client.collect(`out.${place.stream}.a`);
  await place.cluster.sleep(500);
  await a(place);
  return (await place.cluster.until('the copy', () => copies[0], 2000)).payload.length;
};

const sendFastBatch: Step = async ({ client, stream }) => {
  client.collect(`box.${stream}.>`);
  client.publish(`${stream}.a`, '', {}, `box.${stream}.id.10.fail.1.0.$FI`);
  client.publish(`${stream}.b`, '', {}, `box.${stream}.id.10.fail.2.2.$FI`);
  return client.flush();
};

const [a, b, stored] = [publish('a'), publish('b'), storedAfter(1)];
const withId = publish('a', { 'Nats-Msg-Id': 'one' });
const increment = publish('a', { 'Nats-Incr': '+2' }, '');
const inOrigin =
  (step: Step): Step =>
  (place) =>
    step({ ...place, stream: `O${place.stream}` });
const copied = [...[a, b, a].map(inOrigin), storedAfter(15)];
const origin = { name: 'O@' };
const transforms = [{ src: 'O@.b', dest: 'c' }];

/** The options, the steps, and what the steps give. */
type Row = readonly [options: Json, steps: Step[], results: unknown[]];

const streamRows: readonly Row[] = [
  [{ subjects: ['@.b'] }, [a, b], [undefined, 1]],
  [
    { retention: 'interest' },
    // While other trials create consumers, a leader may keep the first message until its assignments are current.
    [a, stored, addConsumer('C'), a, b, consumeOne, stored],
    [1, '', 0, 2, 3, true, 'b'],
  ],
  [{ retention: 'workqueue' }, [a, b, addConsumer('C'), consumeOne, stored], [1, 2, 0, true, 'b']],
  [{ max_consumers: 1 }, [addConsumer('C'), addConsumer('D')], [0, 10_026]],
  [{ max_msgs: 1 }, [a, b, stored], [1, 2, 'b']],
  [{ max_bytes: 200 }, [a, b, stored], [1, 2, 'b']],
  [{ max_age: 3e9 }, [a, stored, storedAfter(4)], [1, 'a', '']],
  [{ max_msgs_per_subject: 1 }, [a, b, a, stored], [1, 2, 3, 'ab']],
  [{ max_msg_size: 99 }, [a], [10_054]],
  [{ discard: 'new', max_msgs: 1 }, [a, b], [1, 10_077]],
  [{ discard: 'new', max_bytes: 200 }, [a, b], [1, 10_077]],
  [
    { discard: 'new', discard_new_per_subject: true, max_msgs_per_subject: 1 },
    [a, b, a],
    [1, 2, 10_077],
  ],
  [{ no_ack: true }, [a, stored], [undefined, 'a']],
  [{ duplicate_window: 2e9 }, [withId, withId, storedAfter(4), withId], [1, 1, 'a', 2]],
  [{ first_seq: 7 }, [a], [7]],
  [{ subject_transform: { src: '@.a', dest: '@.c' } }, [a, b, stored], [1, 2, 'bc']],
  [{ republish: { src: '@.*', dest: 'out.@.$1' } }, [republished], [100]],
  [{ republish: { src: '@.*', dest: 'out.@.$1', headers_only: true } }, [republished], [0]],
  [{ allow_direct: true }, [a, stored, getDirectly()], [1, 'a', 100]],
  [{ sealed: true }, [a], [10_109]],
  [{ deny_delete: true }, [a, request('STREAM.MSG.DELETE.@', { seq: 1 })], [1, 10_057]],
  [{ deny_purge: true }, [request('STREAM.PURGE.@')], [10_110]],
  [{ allow_rollup_hdrs: true }, [a, publish('b', { 'Nats-Rollup': 'all' }), stored], [1, 2, 'b']],
  [
    { consumer_limits: { max_ack_pending: 5 } },
    [addConsumer('C', { max_ack_pending: 6 })],
    [10_121],
  ],
  [
    { consumer_limits: { inactive_threshold: 1e9 } },
    [addConsumer('C'), storedAfter(4), request('CONSUMER.INFO.@.C')],
    [0, '', 10_014],
  ],
  [{ allow_msg_ttl: true }, [publish('a', { 'Nats-TTL': 1 }), b, storedAfter(3)], [1, 2, 'b']],
  [
    { allow_msg_ttl: true, subject_delete_marker_ttl: 3e9 },
    [publish('a', { 'Nats-TTL': 3 }), storedAfter(5), b],
    [1, 'a', 3],
  ],
  [{ allow_msg_counter: true }, [increment, increment], ['2', '4']],
  [
    { allow_atomic: true },
    [publish('a', { 'Nats-Batch-Id': 'x', 'Nats-Batch-Sequence': 1, 'Nats-Batch-Commit': 1 })],
    [1],
  ],
  [{ allow_batched: true }, [sendFastBatch, stored], [undefined, 'ab']],
  [
    { allow_msg_schedules: true },
    [
      publish('a', { 'Nats-Schedule': '@at 2001-01-01T00:00:00Z', 'Nats-Schedule-Target': '@.b' }),
      storedAfter(3),
    ],
    [1, 'b'],
  ],
  [
    { mirror: origin, mirror_direct: true },
    [...copied, request('STREAM.DELETE.O@'), getDirectly('O')],
    [1, 2, 3, 'aab', 0, 100],
  ],
  ...Object.entries({
    b: { ...origin, filter_subject: 'O@.b' },
    a: { ...origin, opt_start_seq: 3 },
    c: { ...origin, subject_transforms: transforms },
  }).flatMap(([tokens, link]): Row[] => [
    [{ mirror: link }, copied, [1, 2, 3, tokens]],
    [{ sources: [link] }, copied, [1, 2, 3, tokens]],
  ]),
];

const isFixed = ({ retention, mirror, first_seq, allow_msg_counter }: Json): boolean =>
  retention === 'workqueue' || (mirror ?? first_seq ?? allow_msg_counter) !== undefined;

async function prepare(place: Place, options: Json, isUpdated: boolean): Promise<void> {
  const { storage, mirror, sources, sealed } = options;
  if (mirror ?? sources)
    await inOrigin((other) => putStream(other, 'CREATE', { allow_direct: true }))(place);
  const config = named(mirror ? { ...options, subjects: [] } : options, place);
  const needsUpdate = isUpdated || sealed;
  await putStream(place, 'CREATE', needsUpdate && !isFixed(options) ? { storage } : config);
  if (needsUpdate) await putStream(place, 'UPDATE', { ...config, description: 'updated' });
}

export function streamTrials(history: History): Trial[] {
  return streamRows.flatMap(([options, steps, expected]) =>
    (history === 'restart' ? ['file'] : ['file', 'memory']).map(
      (storage): Trial => ({
        name: `${JSON.stringify(options)} / ${storage}`,
        consumer: '',
        hasOrigin: (options.mirror ?? options.sources) !== undefined,
        prepare: (place) => prepare(place, { ...options, storage }, history === 'update'),
        async check(place) {
          const results: unknown[] = [];
          for (const step of steps) results.push(await step(place));
          assert.deepEqual(results, expected);
        },
      }),
    ),
  );
}
