/** Workers on a consumer with order per key and dead letters, and what these two promise them. */
import assert from 'node:assert/strict';
import { headerEntries } from '../../../src/deliver/message-header.ts';
import type { JsClient, Json, RequestOptions } from '../harness/js-client.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { type Job, jobOf } from '../steps/jobs.ts';

export const maxDeliver = 3;
const fates = ['ack', 'term', 'ack', 'retry', 'fail'] as const;
const keys = ['a', 'b', 'c'];

interface Message {
  readonly sequence: number;
  readonly key: string;
  readonly subject: string;
  readonly fate: (typeof fates)[number];
  /** `dropped`: it has left the stream, or the consumer's filter, before it was finished. */
  state: 'open' | 'finished' | 'dropped';
  /** How many letters it has earned. */
  letters: number;
}

/** Where the workers are. `api` is their prefix of JetStream's API. */
export interface Workplace {
  readonly client: JsClient;
  readonly api: string;
}

export class CrossedModel {
  readonly messages: Message[] = [];
  /** What workers have got and not answered. */
  inHand: Job[] = [];
  /** The stream that the consumer reads. */
  stream = 'JOBS';
  pullOptions: Json = {};
  readonly cluster: SimJsCluster;
  readonly admin: JsClient;
  private readonly workers: Workplace;

  constructor(cluster: SimJsCluster, admin: JsClient, workers: Workplace) {
    this.cluster = cluster;
    this.admin = admin;
    this.workers = workers;
  }

  async publish(count: number, options?: RequestOptions): Promise<void> {
    for (let i = 0; i < count; i++) {
      const at = this.messages.length;
      const key = keys[at % keys.length]!;
      const subject = `jobs.${key}.${at % 2 === 0 ? 'even' : 'odd'}`;
      const sequence = await this.admin.store(subject, '', options);
      const fate = fates[at % fates.length]!;
      this.messages.push({ sequence, key, subject, fate, state: 'open', letters: 0 });
    }
  }

  /** A strong read, from where the workers are. */
  async assertLastIsRead(): Promise<void> {
    const { client, api } = this.workers;
    const { subject, sequence } = this.messages.at(-1)!;
    const answer = await client.request(`${api}.DIRECT.GET.JOBS.${subject}`);
    assert.match(answer?.header ?? 'no answer', new RegExp(`Nats-Sequence: ${sequence}\\r`));
  }

  drop(selects: (message: Message) => boolean): void {
    for (const one of this.messages)
      if (one.state === 'open' && selects(one)) one.state = 'dropped';
  }

  /** The consumer begins anew. */
  reset(): void {
    this.inHand = [];
    for (const one of this.messages) one.state = 'open';
  }

  /** Returns how many came. */
  async fetch(): Promise<number> {
    const { client, api } = this.workers;
    const answers = await client.requestMany(
      `${api}.CONSUMER.MSG.NEXT.${this.stream}.work`,
      { batch: 10, expires: 300e6, ...this.pullOptions },
      ({ reply }) => reply === '',
      { timeoutMs: 1000 },
    );
    const jobs = answers.filter(({ reply }) => reply !== '').map(jobOf);
    const letters = jobs.length > 0 ? await this.letters() : [];
    for (const job of jobs) this.onDelivered(job, letters);
    return jobs.length;
  }

  private onDelivered(job: Job, letters: readonly number[]): void {
    const message = this.messageOf(job);
    assert.equal(message.state, 'open', `${job.sequence} is delivered`);
    assert.ok(
      !this.inHand.some(({ sequence }) => sequence === job.sequence),
      `${job.sequence} is in two hands`,
    );
    for (const { key, sequence, state, letters: earned } of this.messages) {
      if (key !== message.key || sequence >= job.sequence) continue;
      assert.notEqual(state, 'open', `${job.sequence} has overtaken ${sequence}`);
      const stored = letters.filter((one) => one === sequence).length;
      assert.ok(stored >= earned, `${job.sequence} came before the letter of ${sequence}`);
    }
    this.inHand.push(job);
  }

  private messageOf(job: Job): Message {
    return this.messages.find(({ sequence }) => sequence === job.sequence)!;
  }

  /** Answers so many of the jobs in hand, each by the fate of its message. */
  async answer(count = Number.POSITIVE_INFINITY): Promise<void> {
    const { client } = this.workers;
    for (const job of this.inHand.splice(0, count)) {
      const message = this.messageOf(job);
      const { fate, state } = message;
      const fails = fate === 'fail' || (fate === 'retry' && job.deliveries === 1);
      client.publish(job.reply, fails ? '-NAK' : fate === 'term' ? '+TERM' : '+ACK');
      if (state !== 'open' || (fails && job.deliveries < maxDeliver)) continue;
      message.state = 'finished';
      if (fails || fate === 'term') message.letters++;
    }
    await this.cluster.sleep(100);
  }

  /** A letter that waits is lost with its message. */
  async forgetWaitingLetters(selects: (message: Message) => boolean): Promise<void> {
    const letters = await this.letters();
    for (const one of this.messages.filter(selects))
      one.letters = letters.filter((sequence) => sequence === one.sequence).length;
  }

  async drain(): Promise<void> {
    const open = (): number[] =>
      this.messages.flatMap(({ state, sequence }) => (state === 'open' ? sequence : []));
    for (let idle = 0; open().length > 0;) {
      await this.answer();
      idle = (await this.fetch()) > 0 ? 0 : idle + 1;
      assert.ok(idle < 100, `never delivered: ${open().join()}`);
    }
    await this.answer();
    await this.cluster.sleep(2000);
    assert.equal(await this.fetch(), 0);
    const earned = this.messages.flatMap(({ sequence, letters }) => Array(letters).fill(sequence));
    assert.deepEqual(
      (await this.letters()).sort((a, b) => a - b),
      earned,
    );
    const info = await this.admin.api(`CONSUMER.INFO.${this.stream}.work`);
    assert.deepEqual(
      [info.num_ack_pending, info.num_pending, info.config.metadata['_nats.tnatsd.active']],
      [0, 0, 'order,dead_letter'],
    );
  }

  /** The sequences that the stored letters are about. */
  private async letters(): Promise<number[]> {
    const sequences: number[] = [];
    for (let seq = 1; ;) {
      const request = { seq, next_by_subj: `_DLQ.${this.stream}.>` };
      const { message } = await this.admin.tryApi('STREAM.MSG.GET.DLQ', request);
      if (message === undefined) return sequences;
      const headers = new Map(headerEntries(Buffer.from(message.hdrs, 'base64')));
      sequences.push(Number(headers.get('Dead-Letter-Sequence')));
      seq = message.seq + 1;
    }
  }
}
