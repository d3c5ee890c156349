/** The entries of a bucket (ADR-8). A change names the revision that the user saw, and fails if there is a newer one. */
import { getMessage, request } from './jetstream-api.ts';
import type { Message, Revision } from './message.ts';

const wrongSequenceCode = 10071;

export const keyOf = (subject: string): string => subject.split('.').slice(2).join('.');

export const isDeleted = ({ headers }: Message): boolean =>
  /^(KV-Operation: *(DEL|PURGE)|Nats-Marker-Reason:)/m.test(headers);

export async function writeKey(
  { subject, sequence }: Revision,
  value: string | Uint8Array,
  headers = '',
): Promise<void> {
  try {
    await request(subject, value, `Nats-Expected-Last-Subject-Sequence: ${sequence}\n${headers}`);
  } catch (error) {
    if ((error as Error).cause !== wrongSequenceCode) throw error;
    throw new Error('This key was changed in the meantime. Cancel, and try again.');
  }
}

/** A key that was deleted can be created again. */
export async function createKey(stream: string, subject: string, value: string): Promise<void> {
  const last = await getMessage(stream, { last_by_subj: subject }, 0);
  if (last && !isDeleted(last)) throw new Error('This key already exists. Edit it in the list.');
  await writeKey(last ?? { subject, sequence: 0 }, value);
}
