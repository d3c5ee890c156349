/** Recognizes the requests of recovery-protocol.ts. Their code is loaded with the first of them. */

import {
  countOf,
  isObject,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import type { ApiHandler } from '../api/api-handler.ts';
import type { ApiRequest } from '../local/api-listener.ts';
import * as lateRecovery from './process-recovery.ts';
import type { RecoveryCluster } from './recovery-cluster.ts';
import { type RecoveryRequest, recoveryMember } from './recovery-protocol.ts';

const restoreSubject = /^\$JS\.API\.STREAM\.RESTORE\.[^.]+$/;

/** Undefined for any other request. */
export function recoveryRequestOf({ subject, payload }: ApiRequest): RecoveryRequest | undefined {
  if (!restoreSubject.test(subject) || !payload.includes(recoveryMember)) return undefined;
  const asked = parseObject(payload.toString())?.[recoveryMember];
  if (!isObject(asked)) return undefined;
  return {
    action: textOf(asked.action),
    server: textOf(asked.server),
    entry: textOf(asked.entry),
    deliver_subject: textOf(asked.deliver_subject),
    replicas: countOf(asked.replicas),
    leaves_gap: asked.leaves_gap === true,
    through: countOf(asked.through),
    consumers: listOf(asked.consumers).map(objectOf),
    receipt: textOf(asked.receipt),
  };
}

export function recoveryHandler(asked: RecoveryRequest, cluster?: RecoveryCluster): ApiHandler {
  return {
    subjects: ['STREAM.RESTORE.*'],
    type: 'stream_restore_response',
    // An action that changes the account takes its place among the changes by itself.
    reads: true,
    handle: (call) => lateRecovery.processRecovery(call, asked, cluster),
  };
}
