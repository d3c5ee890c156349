/**
 * STREAM.SNAPSHOT.<stream>: `{"deliver_subject","no_consumers","chunk_size","window_size","jsck"}` → configuration
 * and state; then the backup goes to the deliver subject in chunks (backup/send-snapshot.ts).
 * If damage has cost the stream messages, `tnatsd_lost` in the response names them. It is empty when the loss was accepted.
 *
 * With `{"tnatsd_backup_complete":true}`, `tnatsd backup create` reports a complete backup of the account, for /metrics.
 */

import { formatDuration } from '../../base/duration.ts';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { field } from '../../base/go-struct-decode.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { everything } from '../../store/stream-store.ts';
import { isClosedDestination } from '../../subject/reserved-destination.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isValidPublishSubject } from '../../subject/validate.ts';
import { isCopy, positionsOf } from '../backup/saved-positions.ts';
import { type BackupSource, type SnapshotRequest, sendSnapshot } from '../backup/send-snapshot.ts';
import { withOffloadId } from '../config/asset-metadata.ts';
import { Advisories, advisoryTypes } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import type { Stream } from '../local/stream.ts';
import { addFirstTime, type StreamStateInfo, streamState } from '../local/stream-info.ts';
import { lossOf } from '../stream/damage-mark.ts';
import { afterLongChanges } from '../stream/settled-soon.ts';
import { type ApiCall, advisedClient } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import { uploadThrough } from './offload-requests.ts';

const snapshotsMax = 64;

export const streamSnapshot: ApiHandler = {
  subjects: ['STREAM.SNAPSHOT.*'],
  type: 'stream_snapshot_response',
  responder: 'stream',
  async handle(call) {
    if (call.isEmpty) throw apiError('JSBadRequest');
    const stream = await call.caughtUpStream(call.token(2));
    const body = call.decode(requestShape) as RequestBody;
    if (body.tnatsd_upload_through !== undefined)
      return {
        ...(await uploadThrough(stream, Number(body.tnatsd_upload_through))),
        tnatsd_lost: lossOf(stream),
      };
    if (body.tnatsd_backup_complete === true) {
      await call.js.backupTimes.note(call.account.name);
      return { success: true };
    }
    const request = snapshotRequestOf(body);
    // Behind a long change, the positions of a replica are ahead of its messages.
    if (isCopy(stream) && stream.store.isLagging) await afterLongChanges(stream);
    checkSnapshotCount(call.account);
    const state = streamState(stream);
    const messages = stream.store.snapshot(everything, state.last_seq);
    const positions = positionsOf(stream);
    call.account.snapshots++;
    call.afterwards = () => void backUp(call, stream, request, { state, messages, positions });
    await addFirstTime(stream, state);
    const tnatsd_lost = lossOf(stream) ?? (state.lost && '');
    return { config: withOffloadId(stream.config, undefined), state, tnatsd_lost };
  },
};

const requestShape = {
  name: 'JSApiStreamSnapshotRequest',
  fields: [
    field('deliver_subject', 'string'),
    field('no_consumers', 'bool'),
    field('chunk_size', 'int'),
    field('window_size', 'int'),
    field('jsck', 'bool'),
    field('tnatsd_upload_through', 'uint64'),
    field('tnatsd_backup_complete', 'bool'),
  ],
};

interface RequestBody {
  readonly deliver_subject?: string;
  readonly no_consumers?: boolean;
  readonly chunk_size?: number;
  readonly window_size?: number;
  readonly tnatsd_upload_through?: bigint;
  readonly tnatsd_backup_complete?: boolean;
}

/** Throws ApiError. */
export function checkSnapshotCount({ snapshots }: ApiCall['account']): void {
  if (snapshots >= snapshotsMax) throw apiError('JSStreamSnapshot', 'too many concurrent backups');
}

/** Throws ApiError. */
export function snapshotRequestOf(body: RequestBody): SnapshotRequest {
  const deliverSubject = wireSubject(body.deliver_subject ?? '');
  if (!isValidPublishSubject(deliverSubject) || isClosedDestination(deliverSubject))
    throw apiError('JSSnapshotDeliverSubjectInvalid');
  return {
    deliverSubject,
    consumers: body.no_consumers !== true,
    chunkSize: body.chunk_size ?? 0,
    windowSize: body.window_size ?? 0,
  };
}

async function backUp(
  call: ApiCall,
  stream: Stream,
  request: SnapshotRequest,
  source: BackupSource,
): Promise<void> {
  const { account } = call;
  try {
    const end = adviseSnapshot(call, stream.name, source.state);
    end(await sendSnapshot(stream, request, source));
  } finally {
    account.snapshots--;
  }
}

/**
 * Publishes the advisory for the start. The returned function publishes the one for the end, with the error if
 * there was one.
 */
function adviseSnapshot(
  call: ApiCall,
  stream: string,
  state: StreamStateInfo,
): (error: string | undefined) => void {
  const { account, js, request } = call;
  const { clock, logger } = js.host;
  const advisories = new Advisories(js, account.account);
  const client = advisedClient(js, request);
  const startNs = clock.nowNs();
  const label = `'${account.name} > ${stream}'`;
  const domain = js.domain === '' ? undefined : js.domain;
  const subject = '$JS.EVENT.ADVISORY.STREAM.SNAPSHOT_';
  logger.notice(`Starting snapshot for stream ${label}`);
  advisories.publish(`${subject}CREATE.${stream}`, advisoryTypes.snapshotCreate, () => ({
    stream,
    state,
    client,
  }));
  return (error) => {
    const endNs = clock.nowNs();
    const took = formatDuration(endNs - startNs);
    if (error !== undefined) {
      logger.warn(`Snapshot for stream ${label} failed after ${took}: ${error}`);
    } else {
      const size = friendlyBytes(state.bytes);
      logger.notice(`Completed snapshot of ${size} for stream ${label} in ${took}`);
    }
    const times = { start: rfc3339(startNs), end: rfc3339(endNs) };
    advisories.publish(`${subject}COMPLETE.${stream}`, advisoryTypes.snapshotComplete, () => ({
      stream,
      ...times,
      client,
      domain,
      error: error,
    }));
  };
}
