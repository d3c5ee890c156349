/**
 * The `Nats-Msg-Id` with which an MQTT message of QoS 2 is delivered between servers, so that streams know its repetition. It names the
 * subject, because a program may publish its own results with the headers of what it has received, and those are no repetitions.
 */
import { nameHash } from './name-hash.ts';

/** Only the id of a message that this version has kept is unique. */
export const releaseId = (id: string, subject: string): string | undefined =>
  /^q2-\w{22}$/.test(id) ? `${id}@${nameHash(subject)}` : undefined;

export const isCopiedReleaseId = (id: string, subject: string): boolean =>
  /^q2-\w{22}@/.test(id) && !id.endsWith(nameHash(subject));
