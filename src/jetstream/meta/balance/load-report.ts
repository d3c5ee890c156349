/** The messages between the balancer and the other servers. All are JSON, and none is trusted. */
import { countOf, type Json, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import { isPeerId, type PeerId } from '../../../raft/words.ts';
import type { Peers } from '../place/peer-sets.ts';
import { peersMax } from '../place/peer-table.ts';

/** Takes a `LoadRequest`. The response is numbered parts with `groups`, and the last of them has `server`. */
export const loadSubject = (peer: PeerId): string => `$JSC.TNATSD.LOAD.${peer}`;
/** Takes a `LeadRequest`, and has no response. */
export const leadSubject = (peer: PeerId): string => `$JSC.TNATSD.LEAD.${peer}`;

export const groupsPerPart = 256;
export const partsMax = 4096;
const textLengthMax = 1024;

export interface LoadRequest {
  /** Restarted servers that have got their share of the leaders. */
  readonly served: Peers;
  /** Why the receiver cannot be drained now. It is empty if nothing is in the way. */
  readonly drainError: string;
  /** The sender has assigned the receiver a stream, or may still do so. An older version does not say. */
  readonly isInUse: boolean;
}

export interface LeadRequest {
  readonly account: string;
  readonly stream: string;
  readonly consumer: string | undefined;
  readonly to: PeerId;
}

export interface GroupReport {
  /** The name of the Raft group in its assignment. */
  readonly name: string;
  readonly leader: PeerId;
  /** The last sequence of a stream, or the deliveries of a consumer. All replicas count alike. */
  readonly count: number;
  readonly msgs: number;
  readonly bytes: number;
  /** The followers that have not caught up. Only a leader knows them. */
  readonly behind: Peers;
}

export interface ServerReport {
  readonly version: string;
  readonly isHealthy: boolean;
  readonly isDraining: boolean;
  /** How long its main thread has been busy since it started. */
  readonly busyMs: number;
  /** The servers that it has seen restart, and that are due to get leaders. */
  readonly returned: Peers;
}

export interface LoadReport {
  readonly server: ServerReport;
  readonly groups: ReadonlyMap<string, GroupReport>;
}

const peersOf = (value: unknown): Peers => listOf(value).slice(0, peersMax).filter(isPeerId);
const shortText = (value: unknown): string => textOf(value).slice(0, textLengthMax);

export function decodeLoadRequest({ served, drainError, isInUse }: Json): LoadRequest {
  return { served: peersOf(served), drainError: shortText(drainError), isInUse: isInUse === true };
}

export function decodeLeadRequest({ account, stream, consumer, to }: Json): LeadRequest {
  return {
    account: textOf(account),
    stream: textOf(stream),
    consumer: consumer === undefined ? undefined : textOf(consumer),
    to: textOf(to),
  };
}

export function decodeGroupReport(value: unknown): GroupReport {
  const { name, leader, count, msgs, bytes, behind } = objectOf(value);
  return {
    name: shortText(name),
    leader: shortText(leader),
    count: countOf(count),
    msgs: countOf(msgs),
    bytes: countOf(bytes),
    behind: peersOf(behind),
  };
}

export function decodeServerReport(value: unknown): ServerReport {
  const { version, isHealthy, isDraining, busyMs, returned } = objectOf(value);
  return {
    version: shortText(version),
    isHealthy: isHealthy === true,
    isDraining: isDraining === true,
    busyMs: countOf(busyMs),
    returned: peersOf(returned),
  };
}
