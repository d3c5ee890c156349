/** For tests: backups by the API. */

import assert from 'node:assert/strict';
import type { ApiReply, ApiWorld } from './api-world.ts';

/** A backup of S, as the chunks that came. */
export async function backUp(world: ApiWorld, more: object = {}): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let end: string | undefined;
  const sub = world.client.subscribe('backup', (_subject, reply, header, payload) => {
    if (payload.length === 0) end = header?.latin1Slice() ?? '';
    chunks.push(Buffer.from(payload));
    if (reply !== '') world.client.publish(reply, Buffer.alloc(0));
  });
  const answer = await world.ask('STREAM.SNAPSHOT.S', { deliver_subject: 'backup', ...more });
  assert.equal(answer.error, undefined);
  while (end === undefined) await world.sleep(10);
  world.client.unsubscribe(sub);
  assert.match(end, /^(NATS\/1\.0 204\r\n\r\n)?$/);
  return Buffer.concat(chunks);
}

export async function begin(world: ApiWorld, config: { name: string }): Promise<string> {
  const answer = await world.ask(`STREAM.RESTORE.${config.name}`, { config });
  assert.equal(answer.error, undefined);
  return answer.deliver_subject as string;
}

/** The answer to the last chunk. */
export async function restore(
  world: ApiWorld,
  config: { name: string },
  archive: Buffer,
): Promise<ApiReply> {
  const subject = await begin(world, config);
  for (let at = 0; at < archive.length; at += 700) {
    const { text } = await world.request(subject, archive.subarray(at, at + 700));
    if (text !== '') return JSON.parse(text);
  }
  return JSON.parse((await world.request(subject, Buffer.alloc(0))).text);
}

const consumerOf = (name: string, more: object = {}) => ({
  stream_name: 'S',
  config: { name, durable_name: name, ack_policy: 'explicit', ...more },
});

/** 300 messages, some removed at the end and in the middle, and a consumer that is not through. */
export async function fill(world: ApiWorld, storage: string): Promise<{ name: string }> {
  const config = { name: 'S', subjects: ['s.*'], storage };
  await world.ask('STREAM.CREATE.S', config);
  await world.ask('CONSUMER.CREATE.S.C', consumerOf('C', { filter_subject: 's.a' }));
  for (let i = 1; i <= 300; i++) {
    await world.publish(i % 2 ? 's.a' : 's.b', `message ${i} ${'x'.repeat(i)}`, `N: ${i}`);
  }
  for (const seq of [7, 8, 100, 299, 300]) await world.ask('STREAM.MSG.DELETE.S', { seq });
  const replies: string[] = [];
  world.client.subscribe('in', (_subject, reply) => void replies.push(reply));
  const pull = Buffer.from(JSON.stringify({ batch: 10, no_wait: true }));
  world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', pull, { reply: 'in' });
  await world.sleep(20);
  for (const at of [0, 1, 5]) await world.request(replies[at] as string, Buffer.alloc(0));
  return config;
}
