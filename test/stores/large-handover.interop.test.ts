/** A stream with indexed blocks goes back and forth between this version, the last release and nats-server. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { storeSizes } from '../../src/store/sizes.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { program } from '../conformance/target.ts';
import { hasHistory, previousRelease, releasedProgram } from '../earlier-release.ts';
import { StoreServer } from './store-server.ts';

const subjects = 500;
/** So many that a start after a crash begins with index.db. */
const limit = storeSizes.changesPerIndex + 20_000;
const subjectOf = (sequence: number): string => `s.${sequence % subjects}`;

/** What the stream has to hold, and the requests that change it. */
class Stream {
  private readonly live = new Set<number>();
  private first = 1;
  private last = 0;
  private rounds = 0;

  async publish(nc: NatsConnection, count: number): Promise<void> {
    for (let n = 1; n <= count; n++) {
      const sequence = ++this.last;
      const body = `${sequence}`.padEnd(200);
      if (n % 2000 === 0 || n === count)
        await nc.request(subjectOf(sequence), body, { timeout: 60_000 });
      else nc.publish(subjectOf(sequence), body);
      this.live.add(sequence);
      while (this.live.size > limit) this.live.delete(this.first++);
    }
  }

  /** Fills more than a block, so that the limit deletes one, and removes messages in the middle in all ways. */
  async change(nc: NatsConnection): Promise<void> {
    await this.publish(nc, 40_000);
    const { streams } = await jetstreamManager(nc, { timeout: 60_000 });
    const middle = this.last - 100_000 + 3 * ++this.rounds;
    await streams.deleteMessage('S', middle, false);
    await streams.deleteMessage('S', middle + 1, true);
    await streams.purge('S', { filter: subjectOf(middle + 2) });
    for (const sequence of this.live) {
      const isPurged = subjectOf(sequence) === subjectOf(middle + 2);
      if (isPurged || sequence === middle || sequence === middle + 1) this.live.delete(sequence);
    }
  }

  async check(nc: NatsConnection, who: string): Promise<void> {
    const counts: Record<string, number> = {};
    for (const sequence of this.live)
      counts[subjectOf(sequence)] = (counts[subjectOf(sequence)] ?? 0) + 1;
    const { streams } = await jetstreamManager(nc, { timeout: 60_000 });
    const { state } = await streams.info('S', { subjects_filter: '>' });
    assert.deepEqual([state.messages, state.last_seq], [this.live.size, this.last], who);
    assert.deepEqual(state.subjects, counts, who);
    const subject = subjectOf(3 * this.rounds + 1);
    const consumer = await jetstream(nc).consumers.get('S', { filter_subjects: subject });
    const read: number[] = [];
    for await (const message of await consumer.consume()) {
      read.push(Number(message.string()));
      if (message.info.pending === 0) break;
    }
    assert.deepEqual(
      read,
      [...this.live].filter((sequence) => subjectOf(sequence) === subject),
      who,
    );
  }
}

test('a large stream is the same after each handover', { skip: !hasHistory }, async (t) => {
  const store = temporaryFolder(t);
  const stream = new Stream();
  const commands = {
    'this version': program('tnatsd'),
    'the last release': releasedProgram(previousRelease),
    'nats-server': program('nats-server'),
  };
  const turns = [
    ['this version', 'SIGKILL'],
    ['this version', 'SIGTERM'],
    ['the last release', 'SIGTERM'],
    ['this version', 'SIGTERM'],
    ['nats-server', 'SIGTERM'],
    ['this version', 'SIGKILL'],
    ['this version', 'SIGTERM'],
  ] as const;
  for (const [turn, [name, end]] of turns.entries()) {
    const server = await StoreServer.start({ command: commands[name], store });
    t.after(() => server.stop('SIGKILL'));
    const nc = await connect({ port: server.port, reconnect: false });
    t.after(() => nc.close());
    if (turn === 0) {
      const { streams } = await jetstreamManager(nc);
      await streams.add({ name: 'S', subjects: ['s.*'], max_msgs: limit });
      await stream.publish(nc, limit);
    } else await stream.check(nc, `${name}, turn ${turn}`);
    await stream.change(nc);
    await nc.close();
    assert.doesNotMatch(server.log, /\[ERR\]/);
    await server.stop(end);
    if (turn > 0) continue;
    const files = readdirSync(join(store, 'jetstream/$G/streams/S/msgs'));
    assert.ok(
      files.some((file) => /^\d+\.index\.tnatsd$/.test(file)),
      files.join(),
    );
  }
});
