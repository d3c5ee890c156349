/** A stream that never had a message, as a declaration or a client creates it, may give way to a restored one. */
import { randomUUID } from 'node:crypto';
import { countOf, type Json, listOf, objectOf } from '../../base/foreign-json.ts';
import { isApiError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';

/** It takes the info of a stream, or the description in its backup. */
export function isUnused({ config, state }: Json): boolean {
  return countOf(objectOf(state).last_seq) < Math.max(1, countOf(objectOf(config).first_seq));
}

/** Resolves with whether the name is free now. A stream that has had a message stays as it is. */
export async function removeIfUnused(login: Login, stream: string): Promise<boolean> {
  const info = await login.streamInfo(stream);
  if (info === undefined) return true;
  if (!isUnused(info)) return false;
  const config = objectOf(info.config);
  if (listOf(config.subjects).length > 0 && config.sealed !== true) {
    // It loses its subjects first. Otherwise a message could be acknowledged between the check and the delete.
    const subjects = [`_REPLACED_BY_RESTORE.${randomUUID()}`];
    const closed = { ...config, subjects, republish: undefined, subject_transform: undefined };
    await login.updateStream(closed);
    if (!isUnused((await login.streamInfo(stream)) ?? {})) {
      await login.updateStream(config);
      return false;
    }
  }
  await login.api(`STREAM.DELETE.${stream}`).catch((error: unknown) => {
    if (!isApiError(error, 'JSStreamNotFound')) throw error;
  });
  return true;
}
