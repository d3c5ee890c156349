/** The part of /healthz that is about JetStream in a cluster: the meta group, then all that is assigned to this server. */

import { type Assignment, accountOf, labelOf } from '../jetstream/meta/group/assignment.ts';
import type { JetStreamCluster } from '../jetstream/meta/jetstream-cluster.ts';
import { eachInPieces, type Pieces } from '../platform/work-turns.ts';
import type { HealthzOptions } from './healthz.ts';
import {
  accountFindings,
  type Finding,
  failure,
  missing,
  serverFinding,
  serverFindings,
} from './healthz-jetstream.ts';

const assetsPerPiece = 256;

export function readinessFindings(cluster: JetStreamCluster): Finding[] {
  const error = cluster.cutOffError;
  return error === undefined ? [] : [serverFinding(error)];
}

export function* clusterFindings(
  cluster: JetStreamCluster,
  options: HealthzOptions,
): Pieces<Finding[]> {
  const { js, meta, peers, self, clockWatch } = cluster;
  const { metaError } = peers.status;
  if (metaError !== undefined) {
    // The first is nats-server's text, and the only one without `details`.
    const first = { ...serverFinding(metaError.text), mayPass: metaError.mayPass };
    return [first, ...[cluster.leaderWait?.reason ?? []].flat().map(serverFinding)];
  }
  if (options.jsMetaOnly) return [];
  const { account, stream, consumer } = options;
  const here: Assignment[] = [];
  let hasAccount = false;
  yield* eachInPieces(meta.applied.all(), 8 * assetsPerPiece, (one) => {
    if (account !== '' && accountOf(one) !== account) return;
    hasAccount = true;
    if (one.group.peers.includes(self) && isAskedFor(one, options)) here.push(one);
  });
  if (account !== '' && !hasAccount) return [missing('ACCOUNT', options)];
  if (stream !== '' && here.length === 0) return [missing('STREAM', options)];
  if (consumer !== '' && here.length === 1) return [missing('CONSUMER', options)];
  if (account !== '' && js.host.account(account)?.expired)
    return [failure(503, 'ACCOUNT', `JetStream account "${account}" is expired`, account)];
  const unadopted = account === '' ? [cluster.assets.adoptionError ?? []].flat() : [];
  const ofServer = [clockWatch.error ?? [], unadopted].flat().map(serverFinding);
  return [
    ...serverFindings(js),
    ...ofServer,
    ...(yield* assetFindings(cluster, here, options.details)),
  ];
}

function isAskedFor(one: Assignment, { stream, consumer }: HealthzOptions): boolean {
  if (stream !== '' && one.stream !== stream) return false;
  return consumer === '' || one.kind === 'stream' || one.name === consumer;
}

/** Each stream stands before its consumers, which are not told of if it is unwell itself. */
function* assetFindings(
  { js, peers, assets, meta }: JetStreamCluster,
  assignments: Assignment[],
  needsAll: boolean,
): Pieces<Finding[]> {
  const findings: Finding[] = [];
  let isStreamWell = true;
  for (const [at, listed] of assignments.entries()) {
    if (findings.length > 0 && !needsAll) break;
    if ((at + 1) % assetsPerPiece === 0) yield;
    const one = meta.applied.current(listed);
    if (one === undefined) continue;
    const account = accountOf(one);
    if (js.host.account(account)?.expired || (one.kind === 'consumer' && !isStreamWell)) continue;
    const problem = peers.status.errorOf(one);
    if (one.kind === 'stream') {
      isStreamWell = problem === undefined && one.unsupported === undefined;
      const { stream, replica } = assets.of(one) ?? {};
      // Nobody can repair one that is alone.
      if (replica === undefined && stream?.damage.length)
        findings.push(...accountFindings(stream.account, stream.name));
    }
    if (problem === undefined) continue;
    const consumer = one.kind === 'consumer' ? one.name : undefined;
    const error = `JetStream ${one.kind} '${labelOf(one)}' is not current: ${problem}`;
    findings.push(
      failure(503, consumer ? 'CONSUMER' : 'STREAM', error, account, one.stream, consumer),
    );
  }
  return findings;
}
