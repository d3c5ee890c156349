/**
 * STREAM.RESTORE.<stream>: `{"config","state"}` → the subject that takes the backup in chunks. The answer to the
 * last, empty chunk is that of STREAM.CREATE. The state is not looked at: the backup has it.
 */

import { formatDuration } from '../../base/duration.ts';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { field, type GoStructValue, goTime } from '../../base/go-struct-decode.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { RestoreSession } from '../backup/restore-session.ts';
import { type RestoreInCluster, StreamRestore } from '../backup/stream-restore.ts';
import { withOffloadId } from '../config/asset-metadata.ts';
import { streamConfigShape } from '../config/config-shapes.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import { offloadKey, wantsOffload } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { Advisories, advisoryTypes } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import type { JsAccount } from '../local/js-account.ts';
import { gapMark } from '../stream/sequence-gap.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';

const restoresMax = 64;

export const streamRestore: ApiHandler = {
  subjects: ['STREAM.RESTORE.*'],
  type: 'stream_restore_response',
  whenFailed: { deliver_subject: '' },
  handle(call, catalog) {
    const { config, state } = decodeRestoreRequest(call);
    return catalog.restoreStream(call, restorable(call.account, config), state);
  },
};

/** A backup has whole messages, so it must also be of use on a server that cannot offload them. */
function restorable(account: JsAccount, given: StreamConfig): StreamConfig {
  const config = withOffloadId(given, undefined);
  const { offloadRefusal } = account.checkContext();
  if (offloadRefusal === undefined || !wantsOffload(config)) return config;
  account.host.logger.warn(
    `Stream '${account.name} > ${config.name}' is restored without offloading, because ${offloadRefusal}`,
  );
  const kept = [...(config.metadata ?? [])].filter(([name]) => !name.startsWith(offloadKey.name));
  return { ...config, metadata: new Map(kept) };
}

/** `config` passed every check; `client`: for advisories; `state`: the JSON in the request. Throws ApiError. */
export function beginRestore(
  account: JsAccount,
  config: StreamConfig,
  client: object | undefined,
  state: string,
  inCluster?: RestoreInCluster,
): RestoreSession {
  if (account.restores.size >= restoresMax) throw apiError('JSStreamRestore', 'too many restores');
  const end = adviseRestore(account, client, config.name);
  const session = new RestoreSession(account, config.name, {
    async open() {
      // Tools expect this refusal as the answer to a chunk.
      if (inCluster === undefined && config.num_replicas > 1)
        throw new Error(
          `error adding stream: ${apiError('JSStreamReplicasNotSupported').message} (10074)`,
        );
      const restore = await StreamRestore.open(account, config, inCluster);
      restore.leavesGap = state.includes(gapMark);
      return restore;
    },
    onEnd(isComplete) {
      end(session.total, isComplete);
      inCluster?.onEnd();
    },
  });
  return session;
}

const anything = { custom: (): undefined => undefined };

const requestShape = {
  name: 'JSApiStreamRestoreRequest',
  fields: [
    field('config', { struct: streamConfigShape }),
    field('state', {
      struct: {
        name: 'StreamState',
        fields: [
          field('messages', 'uint64'),
          field('bytes', 'uint64'),
          field('first_seq', 'uint64'),
          field('first_ts', goTime),
          field('last_seq', 'uint64'),
          field('last_ts', goTime),
          field('num_subjects', 'int'),
          field('subjects', anything),
          field('num_deleted', 'int'),
          field('deleted', { list: 'uint64' }),
          field('lost', anything),
          field('consumer_count', 'int'),
        ],
      },
    }),
  ],
} as const;

/** Throws ApiError for what is wrong with the request itself. */
function decodeRestoreRequest(call: ApiCall): { config: StreamConfig; state: GoStructValue } {
  if (call.isEmpty) throw apiError('JSBadRequest');
  const { config: given = {}, state = {} } = call.decode(requestShape) as {
    config?: GoStructValue;
    state?: GoStructValue;
  };
  const name = call.token(2);
  const asked = streamConfigOf({ ...given, name: (given as { name?: string }).name || name });
  if (asked.name !== name) throw apiError('JSStreamMismatch');
  if (/[\\/]/.test(name)) throw apiError('JSStreamNameContainsPathSeparators');
  return { config: asked, state };
}

/** Tells that it begins; the function returned tells that it ended. */
function adviseRestore(
  account: JsAccount,
  client: object | undefined,
  stream: string,
): (bytes: number, isComplete: boolean) => void {
  const { js } = account;
  const { clock, logger } = js.host;
  const advisories = new Advisories(js, account.account);
  const startNs = clock.nowNs();
  const label = `'${account.name} > ${stream}'`;
  logger.notice(`Starting restore for stream ${label}`);
  const subject = '$JS.EVENT.ADVISORY.STREAM.RESTORE_';
  advisories.publish(`${subject}CREATE.${stream}`, advisoryTypes.restoreCreate, () => ({
    stream,
    client,
  }));
  return (bytes, isComplete) => {
    const endNs = clock.nowNs();
    const took = formatDuration(endNs - startNs);
    const how = isComplete ? 'Completed restore' : 'Restore failed';
    logger.notice(`${how} of ${friendlyBytes(bytes)} for stream ${label} in ${took}`);
    advisories.publish(`${subject}COMPLETE.${stream}`, advisoryTypes.restoreComplete, () => ({
      stream,
      start: rfc3339(startNs),
      end: rfc3339(endNs),
      bytes,
      client,
    }));
  };
}
