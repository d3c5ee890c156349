/** A steady application that also changes streams and consumers, and follows its numbers to the streams behind S. */
import { SteadyApplication } from '../../sim/replication/steady-application.ts';
import type { JsClient } from '../harness/js-client.ts';
import { addConsumer } from './peers-world.ts';
import { create } from './stream-works.ts';

/** S republishes to AUDIT, is the source of COPY, and has its dead letters in DEAD. */
export async function createStreams(client: JsClient, num_replicas: number): Promise<void> {
  await create(client, 'AUDIT');
  await create(client, 'DEAD', { subjects: ['_DLQ.>'] });
  await create(client, 'S', {
    num_replicas,
    allow_direct: true,
    allow_atomic: true,
    allow_msg_schedules: true,
    republish: { src: 'S.*.n', dest: 'AUDIT.{{wildcard(1)}}' },
  });
  await create(client, 'COPY', { sources: [{ name: 'S' }] });
  await client.store('S.first');
}

export class BusyApplication extends SteadyApplication {
  private scheduled = 0;
  private terminated = 0;

  get consumers(): string[] {
    return [this.name, `watch_${this.name}`, `term_${this.name}`];
  }

  override async start(listener: JsClient): Promise<void> {
    await this.startTerminating();
    await super.start(listener);
    this.repeat(50, (round) => this.changeConsumer(round));
    this.repeat(300, (round) => this.changeStream(round));
    this.repeat(100, () => this.schedule());
    this.repeat(100, () => this.ask(`S.${this.name}.bad`, `${this.terminated++}`));
  }

  override async stop(): Promise<void> {
    await super.stop();
    const { name } = this;
    await this.expect('AUDIT', `AUDIT.${name}`, this.published);
    await this.expect('COPY', `S.${name}.n`, this.published);
    await this.expect('S', `S.${name}.due`, this.scheduled);
    await this.expect('DEAD', `_DLQ.S.term_${name}.>`, this.terminated);
  }

  private async expect(stream: string, filter_subject: string, count: number): Promise<void> {
    const durable_name = `all_${this.name}`;
    const { num_pending } = await addConsumer(this.client, stream, {
      durable_name,
      filter_subject,
      ack_policy: 'none',
    });
    const messages = await this.client.fetch(stream, durable_name, num_pending, 5000);
    const numbers = messages.map(({ payload }) => Number(`${payload}`));
    const at = numbers.findIndex((number, place) => number !== place);
    if (numbers.length !== count)
      this.complain(`loss: ${stream} has ${numbers.length} of ${count} on ${filter_subject}`);
    else if (at >= 0)
      this.complain(`order: ${stream} has ${numbers[at]} for ${at} on ${filter_subject}`);
  }

  private async startTerminating(): Promise<void> {
    const { client, name } = this;
    client.subscribe(`term.${name}`, ({ reply }) => client.publish(reply, '+TERM'));
    await addConsumer(client, 'S', {
      durable_name: `term_${name}`,
      filter_subject: `S.${name}.bad`,
      deliver_subject: `term.${name}`,
      metadata: { 'tnatsd.dead_letter': 'term' },
    });
  }

  private schedule(): Promise<unknown> {
    const number = this.scheduled++;
    return this.ask(`S.${this.name}.plan${number}`, `${number}`, {
      'Nats-Schedule': '@at 2000-01-01T00:00:00Z',
      'Nats-Schedule-Target': `S.${this.name}.due`,
    });
  }

  private async changeConsumer(round: number): Promise<void> {
    const name = `${this.name}_${round}`;
    for (const description of ['new', 'changed', 'changed']) {
      const config = { durable_name: name, ack_policy: 'explicit', description };
      await this.ask(`$JS.API.CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
    }
    await this.ask(`$JS.API.CONSUMER.DELETE.S.${name}`);
  }

  private async changeStream(round: number): Promise<void> {
    const name = `${this.name}_${round}`;
    await this.ask(`$JS.API.STREAM.CREATE.${name}`, { name, num_replicas: 3 });
    await this.ask(`$JS.API.STREAM.UPDATE.${name}`, { name, num_replicas: 3, max_msgs: 10 });
    await this.ask(`$JS.API.STREAM.DELETE.${name}`);
  }
}
