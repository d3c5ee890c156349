/** A stream that never had a message, as a declaration or a client creates it, may give way to a restored one. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { isApiError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';
import { wantedReplicasOf } from './add-replicas.ts';

const appliedWithinMs = 1000;
const askEveryMs = 250;
const drainWait = { tries: 30, pauseMs: 100 } as const;

/** It takes the info of a stream, or the description in its backup. */
export function isUnused({ config, state }: Json): boolean {
  return countOf(objectOf(state).last_seq) < Math.max(1, countOf(objectOf(config).first_seq));
}

/** Whether the error is that of a server on which a restored copy waits for the name. */
export const isNameWanted = (error: unknown): boolean =>
  errorText(error).includes('the cluster already has a different stream');

export interface RemovalRules {
  isSpare(info: Json): boolean;
  /** Whether a stream will be spare soon after it takes no more messages. */
  readonly isDraining?: ((info: Json) => boolean) | undefined;
  beforeDelete?(): Promise<void>;
}

/**
 * Resolves with whether the name is free now. A stream that has had a message stays as it is, and so does one that is being restored.
 * `rules` replaces the first of these rules.
 */
export async function removeIfUnused(
  login: Login,
  stream: string,
  rules: RemovalRules = { isSpare: isUnused },
): Promise<boolean> {
  const info = await login.streamInfo(stream);
  if (info === undefined) return true;
  const config = reopened(objectOf(info.config));
  const takesMessages = listOf(config.subjects).length > 0 && config.sealed !== true;
  const mayGo = rules.isSpare(info) || (takesMessages && rules.isDraining?.(info));
  if (!mayGo || wantedReplicasOf(info) > 0) {
    if (config !== info.config) await setSubjects(login, config);
    return false;
  }
  if (takesMessages) {
    // It loses its subjects first. Otherwise a message could be acknowledged between the check and the delete.
    const prefix = `_REPLACED_BY_RESTORE.${randomUUID()}.`;
    const subjects = listOf(config.subjects).map((subject) => prefix + textOf(subject));
    const closed = { ...config, subjects, republish: undefined, subject_transform: undefined };
    let now = await setSubjects(login, closed);
    for (
      let left = rules.isDraining ? drainWait.tries : 0;
      left > 0 && !rules.isSpare(now);
      left--
    ) {
      await pause(drainWait.pauseMs);
      now = (await login.streamInfo(stream)) ?? {};
    }
    if (!rules.isSpare(now)) {
      await setSubjects(login, config);
      return false;
    }
  }
  await rules.beforeDelete?.();
  await login.api(`STREAM.DELETE.${stream}`).catch((error: unknown) => {
    if (!isApiError(error, 'JSStreamNotFound')) throw error;
  });
  return true;
}

/** An interrupted restore may have left the stream without its own subjects. Returns `config` itself if it has them. */
function reopened(config: Json): Json {
  const subjects = listOf(config.subjects).map(textOf);
  const own = subjects.map((subject) => subject.replace(/^_REPLACED_BY_RESTORE\.[^.]+\./, ''));
  return isDeepStrictEqual(own, subjects) ? config : { ...config, subjects: own };
}

/**
 * Resolves with an info that shows the update. A server on which a restored copy waits for the name responds with an error,
 * although the leader of the stream applies the update.
 */
async function setSubjects(login: Login, config: Json): Promise<Json> {
  const infoNow = async (): Promise<Json> => (await login.streamInfo(textOf(config.name))) ?? {};
  try {
    await login.updateStream(config);
  } catch (error) {
    const endMs = performance.now() + (isNameWanted(error) ? login.timeoutMs : appliedWithinMs);
    do {
      await pause(askEveryMs);
      const info = await infoNow();
      if (isDeepStrictEqual(objectOf(info.config).subjects, config.subjects)) return info;
    } while (performance.now() < endMs);
    throw error;
  }
  return infoNow();
}
