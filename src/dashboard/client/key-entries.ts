/** The entries of a bucket (ADR-8). A change names the revision that the user saw, and fails if there is a newer one. */
import { getMessage, type StreamInfo } from './jetstream-api.ts';
import type { Message, Revision } from './message.ts';
import { keyBucket } from './stream-kinds.ts';
import { writeOver } from './write-over.ts';

export const keyOf = (subject: string): string => subject.split('.').slice(2).join('.');

/** What the subjects of a bucket's keys begin with. A mirror keeps the subjects of its origin, unless it transforms them. */
export function keyPrefixOf({ name, mirror }: StreamInfo['config']): string {
  const stream = mirror && !mirror.subject_transforms?.length ? mirror.name : name;
  return `$KV.${stream.slice(keyBucket.prefix.length)}.`;
}

export const isDeleted = ({ headers }: Message): boolean =>
  /^(KV-Operation: *(DEL|PURGE)|Nats-Marker-Reason:)/m.test(headers);

export async function writeKey(
  seen: Revision,
  value: string | Uint8Array,
  headers = '',
): Promise<void> {
  await writeOver(seen, 'key', value, headers);
}

/** A key that was deleted can be created again. */
export async function createKey(stream: string, subject: string, value: string): Promise<void> {
  const last = await getMessage(stream, { last_by_subj: subject }, 0);
  if (last && !isDeleted(last)) throw new Error('This key already exists. Edit it in the list.');
  await writeKey(last ?? { subject, sequence: 0 }, value);
}
