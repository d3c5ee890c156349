import { nameHash } from '../../../src/base/name-hash.ts';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { streamsOf } from '../../sim/replication/replicas.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';

/** Begins a handover of the stream of account A that cannot end before the returned function is called. */
export async function stallHandover(
  cluster: SimJsCluster,
  leader: SimJsNode,
  successor?: SimJsNode,
) {
  const group = streamsOf(leader).find(({ account }) => account.name === 'A')!.replica!
    .group as RaftGroup;
  const drain = group.drain!;
  const goOn = new Promise<() => void>((stalled) => {
    group.drain = () => drain().then(() => new Promise(stalled));
  });
  void group.stepDown(successor && nameHash(successor.name));
  const end = await cluster.time.drive(goOn);
  return async () => {
    end();
    await cluster.sleep(500);
  };
}
