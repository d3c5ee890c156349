/** What `tnatsd repair` does to the copy of a stream on this server: it accepts the copy as it is, or has it replaced. */
import type { Stream } from '../local/stream.ts';
import type { ReplicaReport } from './recovery-protocol.ts';

export function reportReplica(stream: Stream): ReplicaReport {
  const { msgs: messages, lastSequence } = stream.store.state();
  return { state: stateOf(stream), leads: stream.leads, messages, lastSequence };
}

function stateOf({ replica, hasLostMessages, damage }: Stream): string {
  if (replica !== undefined && !replica.rights.leads) return replica.state;
  if (replica?.differs) return 'disputed';
  return hasLostMessages || damage.length > 0 ? 'lost' : 'sound';
}

/** Rejects with the error of the disk. */
export async function acceptCopy(stream: Stream): Promise<void> {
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
