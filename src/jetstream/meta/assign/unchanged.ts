/**
 * Programs create their streams and consumers at every start. When that changes nothing the meta leader proposes
 * nothing, and answers with the info of whoever leads it.
 */

import { goJson } from '../../../base/go-json.ts';
import { GoDecodeError } from '../../../base/go-json-decode.ts';
import { rawMembers } from '../../../base/go-struct-decode.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import type { ApiResponse, Handled } from '../../api/api-call.ts';
import { reported } from '../../config/asset-metadata.ts';
import { consumerConfigOf, streamConfigOf } from '../../config/decode-config.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeftToSuccessor } from '../../errors/leadership-lost.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { type Assignment, accountOf } from '../group/assignment.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'meta' | 'infos'>;

/** One that is younger may not be known on all routes yet; the answer to its assignment waits for that. */
const settledAfterNs = 500_000_000n;
const responseWithinMs = 250;

/** Goes on with a request after a wait. Throws LeftToSuccessor if the meta group has another leader by now. */
export function asLeader<Result>({ meta }: Pick<ClusterView, 'meta'>, goOn: () => Result): Result {
  if (!meta.leads) throw new LeftToSuccessor();
  return goOn();
}

/** No change of it is under way. */
export function isSettled({ meta, js }: ClusterView, known: Assignment): boolean {
  const ageNs = js.host.clock.nowNs() - (parseRfc3339(known.created) ?? 0n);
  return meta.isApplied(known) && known.group.desired === undefined && ageNs > settledAfterNs;
}

/**
 * Responds with the leader's info, or else calls `assignAgain`. A request that came later may have changed or deleted it during the wait.
 * To assign it again would undo that, so the earlier request fails.
 */
export async function confirmUnchanged(
  cluster: ClusterView,
  known: Assignment,
  assignAgain: () => Handled,
): Promise<ApiResponse | undefined> {
  const response = await unchangedResponse(cluster, known);
  if (response !== undefined) return response;
  const consumer = known.kind === 'consumer' ? known.name : undefined;
  const now = cluster.meta.proposed.find(accountOf(known), known.stream, consumer);
  if (now?.created !== known.created || goJson(now.config) !== goJson(known.config))
    throw apiError('JSClusterNotAvail');
  return asLeader(cluster, assignAgain);
}

/** Undefined: its leader does not answer, has something else, or cannot confirm it yet. */
async function unchangedResponse(
  { infos }: ClusterView,
  known: Assignment,
): Promise<ApiResponse | undefined> {
  const [config, reportedConfig] =
    known.kind === 'stream'
      ? [streamConfigOf(known.config), streamConfigOf(reported(known.config))]
      : [consumerConfigOf(known.config), consumerConfigOf(reported(known.config))];
  try {
    const info = rawMembers(Buffer.from(await infos.askToConfirm(known, responseWithinMs), 'utf8'));
    const isSame =
      info.config?.text === goJson(config) &&
      (info.offline_reason ?? info.error ?? info.type) === undefined;
    return isSame ? { ...info, config: reportedConfig } : undefined;
  } catch (error) {
    if (error instanceof GoDecodeError) return undefined;
    throw error;
  }
}
