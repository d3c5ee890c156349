import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { headerEntries, withHeader } from '../../../src/deliver/message-header.ts';
import { copiesInFlightMax } from '../../../src/jetstream/consumer/dead-letters/copy-sender.ts';
import { repliesMax } from '../../../src/jetstream/consumer/dead-letters/dead-letters.ts';
import { roundsMax } from '../../../src/jetstream/consumer/dead-letters/letter-copy.ts';
import type { LetterCopy } from '../../../src/jetstream/context/letter-targets.ts';
import { StreamIngest } from '../../../src/jetstream/stream/ingest.ts';
import { leafListener, rawLeafAt } from '../../security/internal-subjects/sim-hub.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { interruptions, Jobs, onOneAndThree, sequencesOf } from '../steps/jobs.ts';

const target = { subjects: ['_DLQ.>'] };
const isFull = { ...target, max_msgs: 1, discard: 'new' };
const withLetters = (value = 'all', more: object = {}) => ({
  max_deliver: 2,
  ack_wait: 2e9,
  metadata: { 'tnatsd.dead_letter': value, ...more },
});

async function prepare(
  jobs: Jobs,
  consumer: object = withLetters(),
  stream: object = target,
): Promise<void> {
  await jobs.stream('DLQ', stream);
  if (stream === isFull) await jobs.client.store('_DLQ.filler');
  await jobs.consumer(consumer);
}

interface Letter {
  readonly subject: string;
  readonly payload: string;
  readonly headers: Record<string, string>;
}

/** After a moment. */
async function lettersOf(jobs: Jobs, afterMs = 300): Promise<Letter[]> {
  await jobs.cluster.sleep(afterMs);
  const letters: Letter[] = [];
  for (let seq = 1; ;) {
    const { message } = await jobs.client.tryApi('STREAM.MSG.GET.DLQ', {
      seq,
      next_by_subj: '_DLQ.JOBS.>',
    });
    if (message === undefined) return letters;
    const headers = Object.fromEntries(headerEntries(Buffer.from(message.hdrs, 'base64')));
    letters.push({ subject: message.subject, payload: atob(message.data ?? ''), headers });
    seq = message.seq + 1;
  }
}

const reasonsOf = (letters: readonly Letter[]): string[] =>
  letters.map(
    ({ headers }) => `${headers['Dead-Letter-Sequence']} ${headers['Dead-Letter-Reason']}`,
  );
const inSource = async (jobs: Jobs): Promise<number> =>
  (await jobs.client.api('STREAM.INFO.JOBS')).state.messages;

/** `onWrite` hears of each copy that reaches a target. It returns whether the target gets to see it. */
function watchWrites(t: TestContext, onWrite: () => boolean): () => void {
  const patches = new Patches();
  patches.around(StreamIngest, 'writeOwn', (_ingest, write) => onWrite() && write());
  t.after(() => patches.undo());
  return () => patches.undo();
}

for (const retention of ['limits', 'interest', 'workqueue']) {
  test(`${retention}: what fails for the last time, or is terminated, is stored and then let go`, (t) =>
    onOneAndThree(
      t,
      async (jobs) => {
        await prepare(jobs);
        const advisories = jobs.client.collect('$JS.EVENT.ADVISORY.CONSUMER.*.JOBS.work');
        await jobs.publish(['naked', 'silent', 'bad', 'good']);
        const [naked, , bad, good] = await jobs.fetch();
        jobs.say(good);
        jobs.say(naked, '-NAK');
        assert.equal((await jobs.client.request(bad!.reply, '+TERM no'))?.header, '');
        assert.deepEqual(reasonsOf(await lettersOf(jobs, 0)), ['3 term']);
        jobs.say((await jobs.fetch(1))[0], '-NAK {"delay":600000000000}');
        assert.deepEqual(sequencesOf(await jobs.fetch(1, 5000)), [2]);
        assert.deepEqual(reasonsOf(await lettersOf(jobs, 3000)), [
          '3 term',
          '1 max_deliver',
          '2 max_deliver',
        ]);
        assert.deepEqual(await jobs.counts(), [0, 0]);
        assert.equal(await inSource(jobs), retention === 'limits' ? 4 : 0);
        const advised = advisories
          .map(({ payload }): Json => JSON.parse(payload.toString()))
          .filter(({ type }) => /terminated|max_deliver/.test(type))
          .map(({ stream_seq, deliveries, reason }) => [stream_seq, deliveries, reason]);
        assert.deepEqual(advised, [
          [3, 1, 'no'],
          [1, 2, undefined],
          [2, 2, undefined],
        ]);
      },
      { retention },
    ));
}

test('a copy has the payload, the headers and the reason; nothing in it steers the target', async () => {
  const jobs = await Jobs.start(1, { allow_rollup_hdrs: true });
  await prepare(jobs, withLetters(), { ...target, allow_rollup_hdrs: true });
  await jobs.client.store('_DLQ.JOBS.other', '', { headers: { Kept: 1 } });
  const headers = {
    'Nats-Msg-Id': 'one',
    'Nats-Rollup': 'all',
    'Nats-Expected-Stream': 'JOBS',
    'dead-letter-reason': 'forged',
    Own: 'a\nNats-TTL: 1s',
  };
  await jobs.client.store('jobs.eu.1', 'payload', { headers });
  const { time } = (await jobs.client.api('STREAM.MSG.GET.JOBS', { seq: 1 })).message;
  jobs.say((await jobs.fetch())[0], `+TERM bad\r\nNats-Rollup: all ${'é'.repeat(600)}`);
  const [kept, letter] = await lettersOf(jobs);
  assert.equal(kept?.subject, '_DLQ.JOBS.other');
  const { 'Nats-Msg-Id': id, ...rest } = letter!.headers;
  assert.match(id ?? '', new RegExp(`^JOBS\\.work\\.1\\.${Date.parse(time)}\\d{6}$`));
  assert.deepEqual(
    { ...letter, headers: rest },
    {
      subject: '_DLQ.JOBS.work.jobs.eu.1',
      payload: 'payload',
      headers: {
        'Dead-Letter-Stream': 'JOBS',
        'Dead-Letter-Consumer': 'work',
        'Dead-Letter-Subject': 'jobs.eu.1',
        'Dead-Letter-Sequence': '1',
        'Dead-Letter-Time': time,
        'Dead-Letter-Deliveries': '1',
        'Dead-Letter-Reason': 'term',
        'Dead-Letter-Detail': Buffer.from(`bad  Nats-Rollup: all ${'é'.repeat(501)}`).toString(
          'latin1',
        ),
        'Original-Nats-Msg-Id': 'one',
        'Original-Nats-Rollup': 'all',
        'Original-Nats-Expected-Stream': 'JOBS',
        'Original-dead-letter-reason': 'forged',
        Own: 'a Nats-TTL: 1s',
      },
    },
  );
});

test('"term" and "max_deliver" copy only for their reason', async () => {
  for (const [value, expected] of [
    ['term', '1 term'],
    ['max_deliver', '2 max_deliver'],
  ] as const) {
    const jobs = await Jobs.start(1);
    await prepare(jobs, { ...withLetters(value), max_deliver: 1 });
    await jobs.publish(['a', 'b']);
    const [a, b] = await jobs.fetch();
    jobs.say(a, '+TERM');
    jobs.say(b, '-NAK');
    assert.deepEqual(await jobs.fetch(), []);
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), [expected]);
    assert.deepEqual(await jobs.counts(), [0, 0]);
  }
});

test('while the target is full or gone the message stays, keeps its key, and is tried more and more seldom', (t) =>
  onOneAndThree(
    t,
    async (jobs) => {
      await prepare(jobs, withLetters('all', { 'tnatsd.order': 'subject' }), isFull);
      await jobs.publish(['a', 'a']);
      const tries: number[] = [];
      const end = watchWrites(t, () => tries.push(jobs.cluster.time.nowMs()) > 0);
      const answers = jobs.client.collect('answer');
      jobs.client.publish((await jobs.fetch())[0]!.reply, '+TERM', {}, 'answer');
      assert.deepEqual(await jobs.fetch(1, 100_000), []);
      const gaps = tries.slice(1).map((ms, at) => Math.round((ms - tries[at]!) / 1000));
      assert.deepEqual(gaps, [1, 2, 4, 8, 16, 30, 30]);
      assert.equal(
        jobs.warnings(/dead letter of sequence 1: stream DLQ responded with "maximum messages/)
          .length,
        2,
      );
      end();
      await jobs.client.api('STREAM.DELETE.DLQ');
      assert.deepEqual(await jobs.fetch(1, 70_000), []);
      const letters = (await jobs.leader()).consumer.leader?.features.deadLetters;
      assert.deepEqual(
        [letters?.waitingCount, letters?.firstWaiting, letters?.error],
        [1, 1, 'no stream responds on _DLQ.JOBS.work.>'],
      );
      assert.deepEqual([await jobs.counts(), await inSource(jobs), answers.length], [[1, 1], 2, 0]);
      await jobs.stream('DLQ', target);
      assert.deepEqual(sequencesOf(await jobs.fetch(1, 40_000)), [2]);
      assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 term']);
      assert.deepEqual([await inSource(jobs), answers.length], [1, 1]);
    },
    { retention: 'workqueue' },
  ));

test('a power cut at any moment loses no dead letter, and makes no second copy', async () => {
  for (let afterMs = 0; afterMs < 12; afterMs += sampleCount(1.5, 0.5)) {
    const jobs = await Jobs.start(1, { retention: 'workqueue' });
    await prepare(jobs, { ...withLetters(), max_deliver: 1 });
    await jobs.publish(['a']);
    const [job] = await jobs.fetch();
    jobs.cluster.node('n1').disk.latencyMs = 1;
    jobs.say(job, '-NAK');
    await jobs.cluster.sleep(afterMs);
    await jobs.powerCut();
    assert.deepEqual(reasonsOf(await lettersOf(jobs, 5000)), ['1 max_deliver'], `${afterMs} ms`);
    assert.equal(await inSource(jobs), 0);
  }
});

test('the next leader stores the dead letter that its predecessor could not', async () => {
  const jobs = await Jobs.start(3, { retention: 'workqueue' });
  await prepare(jobs, { ...withLetters(), max_deliver: 1 }, isFull);
  await jobs.publish(['a']);
  jobs.say((await jobs.fetch())[0], '-NAK');
  await jobs.cluster.sleep(500);
  await (await jobs.leader()).node.kill();
  await jobs.cluster.sleep(15_000);
  await jobs.client.api('STREAM.PURGE.DLQ');
  assert.deepEqual(await jobs.fetch(1, 35_000), []);
  assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 max_deliver']);
  assert.equal(await inSource(jobs), 0);
});

test('a copy that is too large is stored without the message, unless that would be its end', async () => {
  for (const retention of ['limits', 'workqueue']) {
    const jobs = await Jobs.start(1, { retention });
    await prepare(jobs, withLetters(), { ...target, max_msg_size: 1000 });
    await jobs.client.store('jobs.large', 'x'.repeat(900));
    await jobs.publish(['small']);
    for (const job of await jobs.fetch()) jobs.say(job, '+TERM');
    const sizes = async (afterMs?: number) =>
      (await lettersOf(jobs, afterMs)).map(({ payload, headers }) => [
        payload.length,
        headers['Dead-Letter-Omitted'],
      ]);
    if (retention === 'limits') {
      assert.deepEqual(await sizes(), [
        [5, undefined],
        [0, '900'],
      ]);
      assert.deepEqual([await jobs.counts(), await inSource(jobs)], [[0, 0], 2]);
      continue;
    }
    assert.deepEqual([await sizes(), await jobs.counts()], [[[5, undefined]], [1, 0]]);
    await jobs.stream('DLQ', target, 'UPDATE');
    assert.deepEqual(await sizes(3000), [
      [5, undefined],
      [900, undefined],
    ]);
  }
});

test('no copy is larger than max_payload: it is stored without the message, or waits', async (t) => {
  const maxPayload = 1 << 20;
  for (const retention of ['limits', 'workqueue']) {
    await onOneAndThree(
      t,
      async (jobs) => {
        await prepare(jobs);
        for (const size of [maxPayload, maxPayload - 400])
          await jobs.client.store('jobs.large', 'x'.repeat(size));
        for (const job of await jobs.fetch(2, 1000)) jobs.say(job, '+TERM');
        const sizes = (await lettersOf(jobs, 1000)).map(({ payload }) => payload.length).sort();
        if (retention === 'limits') return assert.deepEqual(sizes, [0, maxPayload - 400]);
        assert.deepEqual([sizes, await inSource(jobs)], [[maxPayload - 400], 1]);
        assert.equal(
          jobs.warnings(/the dead letter has \d+ bytes, and max_payload is 1048576/).length,
          1,
        );
      },
      { retention },
    );
  }
});

test('a message whose subject has a wildcard is stored, too', (t) =>
  onOneAndThree(t, async (jobs) => {
    await prepare(jobs);
    await jobs.publish(['*.a']);
    jobs.say((await jobs.fetch(1))[0], '+TERM');
    assert.equal((await lettersOf(jobs))[0]?.subject, '_DLQ.JOBS.work.jobs.*.a');
  }));

test('a late acknowledgement, a removal, or "none" ends a dead letter that waits', (t) =>
  onOneAndThree(t, async (jobs) => {
    await prepare(jobs, withLetters(), isFull);
    await jobs.publish(['acked', 'removed', 'left']);
    const sent = await jobs.fetch();
    const answers = jobs.client.collect('answer');
    for (const { reply } of [...sent, ...sent, ...sent, ...sent, ...sent])
      jobs.client.publish(reply, '+TERM', {}, 'answer');
    await jobs.cluster.sleep(100);
    assert.deepEqual([await jobs.counts(), answers.length], [[3, 0], 0]);
    await jobs.client.ack(sent[0]!);
    await jobs.client.api('STREAM.MSG.DELETE.JOBS', { seq: 2 });
    await jobs.cluster.sleep(100);
    assert.deepEqual([await jobs.counts(), answers.length], [[1, 0], 2 * repliesMax]);
    await jobs.consumer(withLetters('none'));
    await jobs.client.api('STREAM.PURGE.DLQ');
    assert.deepEqual(await lettersOf(jobs, 40_000), []);
    assert.deepEqual([await jobs.counts(), answers.length], [[0, 0], 3 * repliesMax]);
  }));

test('a dead letter gets no dead letter', async () => {
  const jobs = await Jobs.start(1, { subjects: ['_DLQ.OTHER.>'] });
  await prepare(jobs, { ...withLetters(), max_deliver: 1 }, { subjects: ['_DLQ.JOBS.>'] });
  for (const subject of ['_DLQ.OTHER.a', '_DLQ.OTHER.b']) await jobs.client.store(subject);
  const [a, b] = await jobs.fetch();
  jobs.say(a, '-NAK');
  jobs.say(b, '+TERM');
  assert.deepEqual([await lettersOf(jobs), await jobs.counts()], [[], [0, 0]]);
});

test('a limited number and size of copies is in flight', async (t) => {
  for (const [size, expected] of [
    [10, copiesInFlightMax.count],
    [1_000_000, 8],
  ] as const) {
    const jobs = await Jobs.start(1, { storage: 'memory' });
    await prepare(jobs);
    let copies = 0;
    const end = watchWrites(t, () => ++copies < 0);
    for (let i = 0; i < expected + 2; i++) await jobs.client.store('jobs.a', 'x'.repeat(size));
    for (const job of await jobs.fetch(100, 1000)) jobs.say(job, '+TERM');
    await jobs.cluster.sleep(1000);
    assert.equal(copies, expected);
    await jobs.cluster.sleep(7000);
    assert.deepEqual(await jobs.counts(), [expected + 2, 0]);
    end();
  }
});

test('no subscriber and no leaf node sees a copy, or confirms it for a full target', async () => {
  for (const targetTag of ['n1', 'n2']) {
    const own = (index: number) => `server_tags: [n${index + 1}]\n${leafListener}`;
    const cluster = await SimJsCluster.start({ own });
    const client = cluster.client();
    const create = (name: string, tag: string, config: object) =>
      client.api(`STREAM.CREATE.${name}`, { name, placement: { tags: [tag] }, ...config });
    await create('JOBS', 'n1', { retention: 'workqueue' });
    await create('DLQ', targetTag, isFull);
    await client.store('_DLQ.filler');
    const config = { durable_name: 'work', ack_policy: 'explicit', ...withLetters() };
    await client.api('CONSUMER.CREATE.JOBS.work', { stream_name: 'JOBS', config });
    await client.store('JOBS', 'secret');
    const [job] = await client.fetch('JOBS', 'work');
    const seen: string[] = [];
    for (const spy of [
      ...cluster.nodes.map((node) => cluster.client(node)),
      rawLeafAt(cluster, cluster.node('n3')),
    ]) {
      spy.subscribe('>', ({ subject, reply, payload }) => {
        if (!/^(?:_DLQ|\$JSC)\./.test(subject) && !payload.includes('secret')) return;
        seen.push(subject);
        if (reply !== '') spy.publish(reply, { stream: 'DLQ', seq: 1 });
      });
    }
    await cluster.sleep(100);
    client.publish(job!.reply, '+TERM');
    const counts = async (afterMs: number): Promise<number[]> => {
      await cluster.sleep(afterMs);
      const infos = [await client.api('STREAM.INFO.JOBS'), await client.api('STREAM.INFO.DLQ')];
      return infos.map(({ state }) => state.messages);
    };
    assert.deepEqual(await counts(2000), [1, 1]);
    await client.api('STREAM.PURGE.DLQ');
    assert.deepEqual([await counts(5000), seen], [[0, 1], []]);
  }
});

test('nobody confirms a copy by publishing its id first', (t) =>
  onOneAndThree(
    t,
    async (jobs) => {
      await jobs.stream('EDGE', { subjects: ['edge'] });
      const sourcing = { ...target, sources: [{ name: 'EDGE' }], duplicate_window: 120e9 };
      await prepare(jobs, withLetters(), sourcing);
      await jobs.publish(['direct', 'sourced', 'removed']);
      const sent = await jobs.fetch();
      for (const [at, subject] of ['_DLQ.x', 'edge', '_DLQ.removed'].entries()) {
        const id = `JOBS.work.${at + 1}.${sent[at]!.reply.split('.').at(-2)}`;
        await jobs.client.store(subject, '', { headers: { 'Nats-Msg-Id': id } });
      }
      await jobs.cluster.until(
        'the forged ids are stored',
        async () => (await jobs.client.api('STREAM.INFO.DLQ')).state.messages === 3,
      );
      await jobs.client.api('STREAM.PURGE.DLQ', { filter: '_DLQ.removed' });
      for (const job of sent) jobs.say(job, '+TERM');
      const payloads = (await lettersOf(jobs)).map(({ payload }) => payload).sort();
      assert.deepEqual([payloads, await inSource(jobs)], [['direct', 'removed', 'sourced'], 0]);
    },
    { retention: 'workqueue' },
  ));

test('a duplicate confirms a copy only if it has the same subject, headers and payload', async (t) => {
  const forgeries: Record<string, (letter: LetterCopy) => LetterCopy> = {
    none: (letter) => letter,
    subject: (letter) => ({ ...letter, subject: '_DLQ.JOBS.other' }),
    header: (letter) => ({ ...letter, header: withHeader(letter.header, 'More', '1') }),
    payload: (letter) => ({ ...letter, payload: Buffer.from('b') }),
  };
  for (const [changed, forge] of Object.entries(forgeries)) {
    const jobs = await Jobs.start(1);
    const subject_transform = { src: '_DLQ.JOBS.work.>', dest: '_DLQ.JOBS.moved.>' };
    await prepare(jobs, withLetters(), { ...target, subject_transform });
    await jobs.publish(['a']);
    const patches = new Patches();
    t.after(() => patches.undo());
    patches.around(StreamIngest, 'writeOwn', (ingest, _write, letter) => {
      // The first attempt gets no answer, so the second one has to judge what it finds.
      patches.undo();
      ingest.writeOwn(forge(letter), () => {});
    });
    jobs.say((await jobs.fetch())[0], '+TERM');
    assert.equal((await lettersOf(jobs, 7000)).length, changed === 'none' ? 1 : 2, changed);
    assert.deepEqual(await jobs.counts(), [0, 0]);
  }
});

test('a target republishes its letters to another stream for dead letters', async () => {
  const jobs = await Jobs.start(1);
  await jobs.stream('ALL', { subjects: ['_DLQ.all.>'] });
  const republish = { src: '_DLQ.JOBS.>', dest: '_DLQ.all.JOBS.>' };
  await prepare(jobs, withLetters(), { subjects: ['_DLQ.JOBS.>'], republish });
  await jobs.publish(['a']);
  jobs.say((await jobs.fetch())[0], '+TERM');
  assert.equal((await lettersOf(jobs)).length, 1);
  assert.equal((await jobs.client.api('STREAM.INFO.ALL')).state.messages, 1);
});

for (const [how, replicas] of interruptions) {
  test(`${how}, ${replicas} replicas: a +TERM that waits for its letter survives with its text`, async () => {
    const jobs = await Jobs.start(replicas, { retention: 'workqueue' });
    await prepare(jobs, { ...withLetters('term'), max_deliver: 1 }, isFull);
    await jobs.publish(['a']);
    const [job] = await jobs.fetch();
    jobs.say(job, '+TERM no');
    jobs.say(job, '+WPI');
    await jobs.cluster.sleep(2000);
    await jobs.interrupt(how);
    assert.equal(await inSource(jobs), 1);
    await jobs.client.api('STREAM.PURGE.DLQ');
    assert.deepEqual(await jobs.fetch(1, 35_000), []);
    const letters = await lettersOf(jobs);
    assert.deepEqual(reasonsOf(letters), ['1 term']);
    assert.equal(letters[0]!.headers['Dead-Letter-Detail'], 'no');
    assert.equal(await inSource(jobs), 0);
    assert.equal((await jobs.leader()).consumer.committed.termTexts.size, 0);
  });

  test(`${how}, ${replicas} replicas: after a reset only the new delivery can fail, and it gets a letter`, async () => {
    const jobs = await Jobs.start(replicas);
    await prepare(jobs, { ...withLetters(), max_deliver: 1, ack_wait: 600e9 });
    await jobs.publish(['a']);
    const [before] = await jobs.fetch();
    jobs.say(before, '-NAK');
    assert.equal((await lettersOf(jobs)).length, 1);
    await jobs.client.api('CONSUMER.RESET.JOBS.work', { seq: 1 });
    const [after] = await jobs.fetch();
    assert.deepEqual({ ...after, reply: '' }, { ...before, reply: '' });
    jobs.say(before, '-NAK');
    assert.equal((await lettersOf(jobs, 2000)).length, 1);
    await jobs.interrupt(how);
    jobs.say(before, '-NAK');
    assert.equal((await lettersOf(jobs)).length, 1);
    jobs.say(after, '-NAK');
    const ids = (await lettersOf(jobs)).map(({ headers }) => headers['Nats-Msg-Id']);
    assert.deepEqual(ids, [ids[0], `${ids[0]}.1`]);
  });
}

test('a +TERM whose letter was stored just before a change of leaders gets no second one', async (t) => {
  const jobs = await Jobs.start(3, { retention: 'workqueue' });
  await prepare(jobs, withLetters('term'));
  await jobs.publish(['a']);
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(StreamIngest, 'writeOwn', (_ingest, write, letter) => write(letter, () => {}));
  jobs.say((await jobs.fetch())[0], '+TERM no');
  await jobs.cluster.sleep(500);
  patches.undo();
  await jobs.client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
  const letters = await lettersOf(jobs, 5000);
  assert.deepEqual(
    letters.map(({ headers }) => headers['Dead-Letter-Detail']),
    ['no'],
  );
  assert.equal(await inSource(jobs), 0);
});

test('a message that fails again after a reset, or for a consumer that was made again, gets a letter again', (t) =>
  onOneAndThree(t, async (jobs) => {
    await prepare(jobs);
    await jobs.publish(['a']);
    jobs.say((await jobs.fetch())[0], '+TERM');
    assert.equal((await lettersOf(jobs)).length, 1);
    await jobs.client.api('CONSUMER.RESET.JOBS.work', { seq: 1 });
    jobs.say((await jobs.fetch())[0], '+TERM');
    assert.equal((await lettersOf(jobs)).length, 2);
    await jobs.client.api('CONSUMER.DELETE.JOBS.work');
    await jobs.consumer({});
    jobs.say((await jobs.fetch())[0], '+TERM');
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 term', '1 term', '1 term']);
  }));

for (const way of ['republishes into the source', 'is a source of the source']) {
  test(`a target that ${way} makes no loop, and a letter that a client sends back gets a letter`, async () => {
    const jobs = await Jobs.start(1);
    const back = { src: '_DLQ.JOBS.>', dest: 'jobs.again.>' };
    const isRepublished = way.startsWith('republishes');
    await prepare(jobs, withLetters(), isRepublished ? { ...target, republish: back } : target);
    const sources = [{ name: 'DLQ', subject_transforms: [back] }];
    if (!isRepublished) await jobs.stream('JOBS', { subjects: ['jobs.>'], sources }, 'UPDATE');
    await jobs.publish(['a']);
    const seen: number[] = [];
    for (let i = 0; i < 4; i++) {
      for (const job of await jobs.fetch(1, 3000)) {
        seen.push(job.sequence);
        jobs.say(job, '+TERM');
      }
    }
    assert.deepEqual(seen, [1, 2]);
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 term']);
    await jobs.publish(['a'], { headers: { 'Dead-Letter-Stream': 'JOBS' } });
    jobs.say((await jobs.fetch(1))[0], '+TERM');
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 term', '3 term']);
  });
}

test('a letter that is sent back with the headers of a direct get gets a letter again, up to a limit', async () => {
  const jobs = await Jobs.start(1);
  await prepare(jobs);
  const headers = { 'Dead-Letter-Stream': 'JOBS', 'Nats-Stream': 'DLQ', 'Nats-Sequence': 1 };
  await jobs.publish(['a'], { headers });
  jobs.say((await jobs.fetch(1))[0], '+TERM');
  assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 term']);

  const mirror = { name: 'DLQ', subject_transforms: [{ src: '_DLQ.>', dest: 'retry.>' }] };
  await jobs.stream('RETRY', { subjects: [], mirror });
  const config = { durable_name: 'r', ack_policy: 'explicit', ...withLetters() };
  await jobs.client.api('CONSUMER.CREATE.RETRY.r', { stream_name: 'RETRY', config });
  for (let round = 0; round < 2 * roundsMax; round++) {
    for (const { reply } of await jobs.client.fetch('RETRY', 'r', 1, 3000))
      jobs.client.publish(reply, '+TERM');
  }
  assert.equal((await jobs.client.api('STREAM.INFO.DLQ')).state.messages, 1 + roundsMax);
});

test('a work queue keeps a message that has come back too often for another letter', async () => {
  const jobs = await Jobs.start(1, { retention: 'workqueue' });
  await prepare(jobs);
  const round = 'Original-Dead-Letter-Stream: JOBS';
  const headers = {
    'Dead-Letter-Stream': ['JOBS', ...Array(roundsMax - 1).fill(round)].join('\r\n'),
  };
  await jobs.publish(['a'], { headers });
  jobs.say((await jobs.fetch())[0], '+TERM');
  assert.deepEqual(await lettersOf(jobs, 5000), []);
  assert.deepEqual([await inSource(jobs), await jobs.counts()], [1, [1, 0]]);
  assert.equal(
    jobs.warnings(/has already been a dead letter 10 times.*delete the message/).length,
    1,
  );
  await jobs.client.api('STREAM.MSG.DELETE.JOBS', { seq: 1 });
  await jobs.cluster.sleep(10_000);
  assert.deepEqual(await jobs.counts(), [0, 0]);
});

test('a +TERM after the message was given up does not remove it without a letter', (t) =>
  onOneAndThree(
    t,
    async (jobs) => {
      await prepare(jobs, { ...withLetters('term'), max_deliver: 1 });
      await jobs.publish(['a']);
      const [job] = await jobs.fetch();
      assert.deepEqual(await jobs.fetch(1, 5000), []);
      jobs.say(job, '+TERM');
      assert.deepEqual([await lettersOf(jobs), await inSource(jobs)], [[], 1]);
    },
    { retention: 'workqueue' },
  ));

test('a late nak of an earlier delivery makes no letter, and does not free the key', (t) =>
  onOneAndThree(t, async (jobs) => {
    await prepare(jobs, withLetters('all', { 'tnatsd.order': 'subject' }));
    await jobs.publish(['a', 'a']);
    const [first] = await jobs.fetch();
    const [second] = await jobs.fetch(1, 5000);
    jobs.say(first, '-NAK');
    assert.deepEqual([await jobs.fetch(), await lettersOf(jobs)], [[], []]);
    jobs.say(second, '-NAK');
    assert.deepEqual(sequencesOf(await jobs.fetch()), [2]);
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), ['1 max_deliver']);
  }));

test('letters wait for the next leader of their target, in order and without a warning', async () => {
  const jobs = await Jobs.start(3);
  await prepare(jobs, { ...withLetters(), ack_wait: 60e9 });
  const perRound = 30;
  for (let round = 1; round <= 6; round++) {
    await jobs.publish(Array.from({ length: perRound }, () => 'bad'));
    const failing = await jobs.fetch();
    const steppedDown = jobs.client.api('STREAM.LEADER.STEPDOWN.DLQ');
    for (const job of failing) {
      jobs.say(job, '+TERM');
      await jobs.cluster.sleep(0.5);
    }
    await steppedDown;
    const expected = Array.from({ length: round * perRound }, (_, at) => `${at + 1} term`);
    assert.deepEqual(reasonsOf(await lettersOf(jobs)), expected);
  }
  for (const { log } of jobs.cluster.nodes) assert.doesNotMatch(log.join('\n'), /dead letter/);
});

const withoutWindow = { ...target, sources: [{ name: 'JOBS', filter_subject: 'none' }] };
const leaderChanges = {
  'a handover': (jobs: Jobs) => jobs.client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work'),
  'a crash': async (jobs: Jobs) => (await jobs.leader()).node.kill(),
};

for (const [name, changeLeader] of Object.entries(leaderChanges)) {
  test(`a target without a duplicate window stores a letter once after ${name} of its consumer`, async (t) => {
    const jobs = await Jobs.start(3);
    await prepare(jobs, withLetters(), withoutWindow);
    assert.equal((await jobs.client.api('STREAM.INFO.DLQ')).config.duplicate_window, undefined);
    await jobs.publish(['a']);
    const patches = new Patches();
    t.after(() => patches.undo());
    let writes = 0;
    // The response to the first copy is lost.
    patches.around(StreamIngest, 'writeOwn', (_ingest, write, letter, onResponse) =>
      write(letter, ++writes === 1 ? () => {} : onResponse),
    );
    jobs.say((await jobs.fetch())[0], '+TERM');
    await jobs.cluster.sleep(50);
    await changeLeader(jobs);
    assert.deepEqual(reasonsOf(await lettersOf(jobs, 15_000)), ['1 term']);
    assert.ok(writes > 1);
    assert.deepEqual(await jobs.counts(), [0, 0]);
  });
}

test('a target without a duplicate window stores other messages with the same id twice', async () => {
  const jobs = await Jobs.start(3);
  await jobs.stream('DLQ', { ...withoutWindow, subjects: ['_DLQ.>', 'other'] });
  const headers = { 'Nats-Msg-Id': 'same' };
  for (const subject of ['other', 'other', '_DLQ.a', '_DLQ.a'])
    await jobs.client.store(subject, '', { headers });
  await jobs.client.store('_DLQ.a', '', { headers: { ...headers, 'Nats-Expected-Stream': 'DLQ' } });
  assert.equal((await jobs.client.api('STREAM.INFO.DLQ')).state.messages, 5);
});

test('a target that removes its letters gets each once while the consumer hands over', async () => {
  const jobs = await Jobs.start(3);
  await prepare(
    jobs,
    { ...withLetters(), max_deliver: 1, ack_wait: 200e9 },
    { ...target, retention: 'workqueue' },
  );
  const { client, cluster } = jobs;
  const config = { durable_name: 'repair', ack_policy: 'explicit', deliver_subject: 'repair' };
  await client.api('CONSUMER.CREATE.DLQ.repair', { stream_name: 'DLQ', config });
  client.subscribe('repair', ({ reply }) => client.publish(reply));
  const [rounds, perRound] = [6, 60];
  for (let round = 0; round < rounds; round++) {
    await jobs.publish(Array(perRound).fill('bad'));
    const failing = await jobs.fetch(perRound);
    for (const job of failing.splice(0, perRound / 2)) jobs.say(job, '-NAK');
    const steppedDown = client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
    for (const job of failing) {
      jobs.say(job, '-NAK');
      await cluster.sleep(0.5);
    }
    await steppedDown;
    await cluster.sleep(1000);
    assert.deepEqual(await jobs.counts(), [0, 0]);
  }
  assert.equal((await client.api('STREAM.INFO.DLQ')).state.last_seq, rounds * perRound);
});

test('a successor stores a waiting letter at once, and not after ack_wait', async () => {
  const jobs = await Jobs.start(3);
  await prepare(jobs, { ...withLetters(), max_deliver: 1, ack_wait: 200e9 }, isFull);
  await jobs.publish(['a']);
  jobs.say((await jobs.fetch())[0], '-NAK');
  await jobs.cluster.sleep(100);
  await jobs.client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
  await jobs.client.api('STREAM.PURGE.DLQ');
  assert.deepEqual(reasonsOf(await lettersOf(jobs, 2000)), ['1 max_deliver']);
  assert.deepEqual(await jobs.counts(), [0, 0]);
});
