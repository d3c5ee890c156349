/** What `tnatsd repair` does to the copy of a stream on this server: it accepts the copy as it is, or has it replaced. */
import type { ApiCall } from '../api/api-call.ts';
import type { Stream } from '../local/stream.ts';
import type { CopyReport } from '../replication/check/copy-report.ts';
import { leaveGap } from '../stream/sequence-gap.ts';
import type { RecoveryCluster } from './recovery-cluster.ts';

export function reportReplica(
  call: ApiCall,
  name: string,
  cluster?: RecoveryCluster,
): Pick<CopyReport, 'state' | 'leads' | 'messages' | 'lastSequence'> {
  const account = call.account.name;
  if (cluster?.isMissing(account, name))
    return { state: 'lost', leads: false, messages: 0, lastSequence: 0 };
  const stream = call.stream(name);
  const { msgs: messages, lastSequence } = stream.store.state();
  const state = stateOf(stream);
  const mayHaveLost = state === 'sound' && cluster?.mayHaveLost(account, name) === true;
  return { state: mayHaveLost ? 'lost' : state, leads: stream.leads, messages, lastSequence };
}

function stateOf({ replica, hasLostMessages, damage }: Stream): string {
  if (replica !== undefined && !replica.rights.leads) return replica.state;
  if (replica?.differs) return 'disputed';
  return hasLostMessages || damage.length > 0 ? 'lost' : 'sound';
}

/** `leavesGap` applies to a stream that begins again, because its files are missing. Rejects with the error of the disk. */
export async function acceptCopy(
  call: ApiCall,
  name: string,
  leavesGap: boolean,
  cluster?: RecoveryCluster,
): Promise<void> {
  const beginsAgain = cluster?.isMissing(call.account.name, name) === true;
  await cluster?.acceptLoss(call.account.name, name);
  const stream = call.stream(name);
  if (beginsAgain && leavesGap) await leaveGap(stream);
  if (stateOf(stream) !== 'sound')
    await (stream.replica?.acceptCopy() ?? stream.dropDamage(stream.store));
  await recorded(stream);
  stream.host.logger.warn(
    `JetStream stream ${stream.label} continues with the copy on this server, as "tnatsd repair" has asked`,
  );
}

/** Its files stay until another replica leads, and then go to quarantine. */
export async function discardCopy(stream: Stream): Promise<void> {
  if (stream.replica === undefined) throw new Error('this server has the only copy of the stream');
  stream.host.logger.warn(
    `JetStream stream ${stream.label} is rebuilt from another replica on this server, as "tnatsd repair" has asked`,
  );
  stream.replica.fault.raise('outvoted');
  await recorded(stream);
}

async function recorded({ replicaFile, host }: Stream): Promise<void> {
  if (await replicaFile.update({})) return;
  throw new Error(`${host.serverName} cannot write: check its disk, and repeat the command`);
}
