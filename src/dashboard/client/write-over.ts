/** Replaces the last message of a subject, but only the one that the user saw. */
import { request } from './jetstream-api.ts';
import type { Revision } from './message.ts';

const wrongSequenceCode = 10071;

export const changedError = (what: string): Error =>
  new Error(`${what} in the meantime. Cancel, and try again.`, { cause: wrongSequenceCode });

/** `noun` names the thing in an error. Returns the new revision. */
export async function writeOver(
  { subject, sequence }: Revision,
  noun: string,
  payload: string | Uint8Array,
  headers: string,
): Promise<Revision> {
  const expected = `Nats-Expected-Last-Subject-Sequence: ${sequence}\n${headers}`;
  try {
    const { seq } = await request<{ seq: number }>(subject, payload, expected);
    return { subject, sequence: seq };
  } catch (error) {
    const isChanged = (error as Error).cause === wrongSequenceCode;
    throw isChanged ? changedError(`This ${noun} was changed`) : error;
  }
}
