/**
 * What `tnatsd restore` and `tnatsd repair` ask of the servers. A request is `STREAM.RESTORE.<stream>` with
 * `{"tnatsd_recovery":{…}}`, so the permissions, imports and domains of that subject apply. The server that it names responds, and
 * the meta leader if it names none.
 */

import { type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { shellWord } from '../../base/shell-word.ts';

export const recoveryMember = 'tnatsd_recovery';
/** A restored stream has this metadata until it has got that number of replicas, so that a repeated command can go on. */
export const wantedReplicasKey = '_tnatsd.restore_replicas';
export { bucketFolderPrefix } from '../stream/restored-note.ts';

/** A restore pauses its consumers until this date, which tells that pause from an operator's. */
export const restorePausesUntil = '2222-02-22T22:22:22Z';

/** The `code` of the error "stream is offline" when the server of its only replica has no files of it. It is 500 for other reasons. */
export const missingDataCode = 410;
/** A user of the system account asks all servers there to forget the possible losses that they report. */
export const dismissLossesSubject = '$SYS.JSC.TNATSD.DISMISS_LOSSES';

export const acceptLossCommand = (stream: string): string =>
  `tnatsd repair ${shellWord(stream)} --accept-loss`;

/** A stream has this receipt if it has come from the quarantine, where its copies had this time of creation. */
export const receiptOfTaken = (created: string): string => `taken ${created}`;

export const queuesPerRequestMax = 16;

export interface RecoveryRequest {
  /** `servers`, `copies`, `take`, `send`, `add_queues`, `keep_receipt`, `leave_gap`, `count`, `check_objects`, `replica`, `accept` or `discard`. */
  readonly action: string;
  readonly server?: string;
  /** For `take` and `send`. */
  readonly entry?: string;
  /** For `send`. */
  readonly deliver_subject?: string;
  /** For `take`. */
  readonly replicas?: number | undefined;
  /** For `take` and `accept`: the copy may lack the last messages of its stream. */
  readonly leaves_gap?: boolean;
  /** For `count`: the messages up to this sequence. */
  readonly through?: number;
  /** For `add_queues`: their configurations. */
  readonly consumers?: readonly Json[];
  /** For `keep_receipt`. */
  readonly receipt?: string | undefined;
}

export interface RecoveryServer {
  readonly name: string;
  /** It is online, and a tnatsd. */
  readonly mayRespond: boolean;
  /** It is a nats-server. */
  readonly isForeign?: boolean;
  /** The stream is assigned to it. */
  readonly hasReplica: boolean;
}

export function decodeServer(value: unknown): RecoveryServer {
  const { name, mayRespond, isForeign, hasReplica } = objectOf(value);
  return {
    name: textOf(name),
    mayRespond: mayRespond === true,
    isForeign: isForeign === true,
    hasReplica: hasReplica === true,
  };
}
