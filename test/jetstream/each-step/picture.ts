/** Everything that clients can see of an account, without times and without the sequences that a failed commit uses up. */
import { createHash } from 'node:crypto';
import type { Stream } from '../../../src/jetstream/local/stream.ts';
import type { ApiWorld } from '../../../src/jetstream/test-support/api-world.ts';
import { isDeleteMarker } from '../../../src/store/delete-marker.ts';
import { StoredMsg } from '../../../src/store/stored-msg.ts';
import { everything } from '../../../src/store/stream-store.ts';

/** A picture says whether any file of a stream has this text. */
export const secret = 'Zq7-secret-Xw3';

const digest = (value: unknown): string =>
  createHash('sha1').update(JSON.stringify(value)).digest('hex').slice(0, 6);

export async function pictureOf(world: ApiWorld): Promise<string> {
  const { account, platform } = world;
  const lines = [...account.offline].map(([name, why]) => `${name} is offline: ${why}`);
  for (const stream of account.streams.values()) {
    const { name, consumers, damage } = stream;
    const { config } = await world.ask(`STREAM.INFO.${name}`);
    const msgs = await messagesOf(stream);
    lines.push(`${name} (${digest(config)}) has ${msgs.length} messages (${digest(msgs)})`);
    for (const { what } of damage) lines.push(`${name} is damaged: ${what}`);
    for (const consumer of consumers.listed()) {
      const info = await world.ask(`CONSUMER.INFO.${name}.${consumer.name}`);
      const counts = `${info.num_pending} to come, ${info.num_ack_pending} pending`;
      const settings = consumer.config.sourcing ? 'sourcing' : digest(info.config);
      lines.push(`${name} > ${consumer.name} (${settings}) has ${counts}`);
    }
  }
  const { disk } = platform;
  if (disk.filesBelow('/store/A').some((path) => disk.readFileSync(path).includes(secret)))
    lines.push('the secret is on the disk');
  return lines.sort().join('; ');
}

async function messagesOf({ store }: Stream): Promise<string[]> {
  const msg = new StoredMsg();
  const found: string[] = [];
  for (let from = 1; ;) {
    const read = store.readNext(from, everything, msg);
    if (read === 'cold') await store.warmNext(from, everything);
    else if (read !== 'ok') return found;
    else {
      found.push(isDeleteMarker(msg.header()) ? 'marker' : msg.payload().toString());
      from = msg.sequence + 1;
    }
  }
}
