import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../src/base/test-support/seeds.ts';
import { positionLimits } from '../../src/jetstream/sourcing/source-positions.ts';
import { FollowingWorld } from './following.ts';

/*
 * A stream O, its mirror M, W, which reads from O and whose messages are removed once they were seen, as from a work
 * queue, and D, which reads through a consumer that O remembers; a bucket K and its mirror L, which has room for less.
 * Disks fail and the power goes; in the end M is like O, each message of O was seen in W under one sequence, D has each
 * once, and L is like K as soon as it has room.
 */

const durable = {
  name: 'C',
  durable_name: 'C',
  deliver_subject: 'deliveries',
  ack_policy: 'flow_control',
  max_ack_pending: 5,
};

const bucket = { discard: 'new', max_msgs_per_subject: 1 };
const keys = 9;

class FaultyFollowing extends FollowingWorld {
  private readonly random = this.parts.platform.random.fork('following');
  private readonly seen = new Map<string, string>();
  private count = 0;

  private once(n: number): boolean {
    return this.random.below(n) === 0;
  }

  /** Notes what W has, and removes some of it. */
  private async consume(): Promise<void> {
    for (const entry of await this.content('W')) {
      const [seq = '', subject = ''] = entry.split(' ');
      const before = this.seen.get(subject) ?? seq;
      assert.equal(before, seq, `${subject} came twice, as ${before} and ${seq}`);
      this.seen.set(subject, seq);
      if (!this.once(4)) await this.api('STREAM.MSG.DELETE.W', `{"seq":${seq}}`);
    }
  }

  private async work(): Promise<void> {
    const { disk } = this.parts.platform;
    for (let i = this.random.below(12); i >= 0; i--) {
      const subjects = Array.from({ length: this.random.below(8) }, () => `o.${++this.count}`);
      this.put(...subjects, ...subjects.map(() => `k.${this.random.below(keys)}`));
      if (this.once(4)) disk.fail('write', 'EIO', { path: '.tnatsd', skip: this.random.below(5) });
      await this.run(this.random.below(60));
      if (this.once(5)) await this.run(3000);
      if (this.once(3)) await this.consume();
    }
  }

  async live(): Promise<number> {
    await this.boot();
    await this.create('O', { subjects: ['o.>'] });
    await this.create('M', { mirror: { name: 'O' } });
    await this.create('W', { sources: [{ name: 'O' }] });
    const made = await this.api('CONSUMER.CREATE.O.C', { stream_name: 'O', config: durable });
    assert.equal(made.error, undefined);
    const consumer = { name: durable.name, deliver_subject: durable.deliver_subject };
    await this.create('D', { sources: [{ name: 'O', consumer }] });
    await this.create('K', { subjects: ['k.>'], ...bucket });
    await this.create('L', { mirror: { name: 'K' }, max_msgs: keys - 3, ...bucket });
    for (let life = 0; life < 5; life++) {
      await this.work();
      this.crash();
      this.parts.platform.disk.clearFaults();
      await this.boot();
    }
    await this.run(5000);
    const all = await this.content('O');
    await this.until('M', all, 10_000);
    const roomy = { name: 'L', mirror: { name: 'K' }, max_msgs: keys, ...bucket };
    assert.equal((await this.api('STREAM.UPDATE.L', roomy)).error, undefined);
    await this.until('L', await this.content('K'), 10_000);
    await this.consume();
    const subjects = all.map((entry) => entry.split(' ')[1]);
    assert.deepEqual([...this.seen.keys()].sort(), subjects.toSorted());
    const read = (await this.content('D')).map((entry) => entry.split(' ')[1]);
    assert.deepEqual(read, subjects);
    await this.stop();
    return all.length;
  }
}

test('through failing disks and power cuts a mirror stays a copy, and a source brings each message once', async () => {
  // Every way of keeping positions has its turn.
  positionLimits.notes = 3;
  const counts = await eachSeed(4, (seed) => new FaultyFollowing(seed).live());
  assert.ok(counts.some((count) => count > 20));
});
