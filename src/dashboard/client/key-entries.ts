/** The entries of a bucket (ADR-8). A change names the revision that the user saw, and fails if there is a newer one. */
import { request } from './jetstream-api.ts';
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
    throw new Error(
      sequence === 0
        ? 'This key already exists. Edit it in the list.'
        : 'This key was changed in the meantime. Refresh, and try again.',
    );
  }
}
