/** Carries out a request of recovery-protocol.ts on the server that is to respond. */
import { errorText } from '../../base/error-text.ts';
import type { ApiCall, ApiResponse } from '../api/api-call.ts';
import { findMissing } from '../api/offload-requests.ts';
import { isAssetName } from '../config/asset-names.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { Stream } from '../local/stream.ts';
import { leaveGap } from '../stream/sequence-gap.ts';
import { addQueues } from './add-queues.ts';
import { keepReceipt, receiptsOf } from './kept-receipts.ts';
import { describeCopies } from './quarantined-copies.ts';
import type { RecoveryCluster } from './recovery-cluster.ts';
import type { RecoveryRequest } from './recovery-protocol.ts';
import { acceptCopy, discardCopy, reportReplica } from './replica-choice.ts';
import { sendCopy } from './send-copy.ts';
import { isArriving, restoredFrom, takeCopy } from './take-copy.ts';

/** Rejects with an ApiError. */
export function processRecovery(
  call: ApiCall,
  asked: RecoveryRequest,
  cluster: RecoveryCluster | undefined,
): Promise<ApiResponse> {
  return carryOut(call, asked, cluster).catch((error: unknown) => {
    throw error instanceof ApiError ? error : apiError('JSStreamGeneralError', errorText(error));
  });
}

function ledStream(call: ApiCall, name: string): Stream {
  const stream = call.stream(name);
  if (!stream.leads) throw new Error('the stream has got another leader');
  return stream;
}

/** `last` is the sequence of the last of these messages. */
function countThrough(store: Stream['store'], through: number): { messages: number; last: number } {
  const { msgs, firstSequence, lastSequence } = store.state();
  const end = Math.min(through, lastSequence);
  if (msgs === 0 || end < firstSequence) return { messages: 0, last: 0 };
  const result = { messages: end - firstSequence + 1, last: end };
  store.deletedRanges((first, last) => {
    if (first > end) return false;
    result.messages -= Math.min(last, end) - first + 1;
    if (last >= end) result.last = first - 1;
    return last < end;
  });
  return result;
}

async function carryOut(
  call: ApiCall,
  {
    action,
    server,
    entry = '',
    deliver_subject = '',
    replicas,
    leaves_gap = false,
    through = 0,
    consumers = [],
    receipt = '',
  }: RecoveryRequest,
  cluster: RecoveryCluster | undefined,
): Promise<ApiResponse> {
  const { account } = call;
  const { serverName } = account.host;
  const name = call.token(2);
  if (!isAssetName(name)) throw apiError('JSBadRequest');
  if (action === 'servers') {
    const hasReplica = account.streams.has(name) || account.offline.has(name);
    const alone = { name: serverName, mayRespond: true, hasReplica };
    return { servers: cluster?.servers(account.name, name) ?? [alone] };
  }
  if (server !== serverName) throw new Error(`the request does not name the server ${serverName}`);
  switch (action) {
    case 'copies':
      // A stream that was deleted a moment ago is offline on its way into quarantine.
      if (account.offline.has(name) && !account.restoring.has(name))
        await account.life.change(name, async () => {});
      return {
        copies: await describeCopies(account, name),
        isArriving: await isArriving(account, name),
        restoredFrom: await restoredFrom(account, name),
        receipts: await receiptsOf(account, name),
        adoptionError: cluster?.adoptionError(),
      };
    case 'replica':
      return { replica: reportReplica(call, name, cluster) };
    case 'take':
      await takeCopy({ account, name, entry, replicas, leavesGap: leaves_gap, cluster });
      return { success: true };
    case 'send':
      return sendCopy(call, entry, deliver_subject);
    case 'add_queues':
      await addQueues(account, name, consumers);
      return { success: true };
    case 'keep_receipt':
      await keepReceipt(account, name, receipt);
      return { success: true };
    case 'leave_gap':
      await leaveGap(ledStream(call, name));
      return { success: true };
    case 'count':
      return countThrough(ledStream(call, name).store, through);
    case 'check_objects':
      return { missing: await findMissing(call.stream(name)) };
    case 'accept':
      await acceptCopy(call, name, leaves_gap, cluster);
      return { success: true };
    case 'discard':
      await discardCopy(call.stream(name));
      return { success: true };
    default:
      throw new Error(`the server ${serverName} does not know this request: upgrade it`);
  }
}
