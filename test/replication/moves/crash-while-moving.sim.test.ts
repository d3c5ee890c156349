/** No crash at any step of a move or a removal of a peer costs a message or an acknowledgement that was confirmed. */
import { type MemberChange, testCrashes, updated } from './crash-at-each-step.ts';

const on = (tag: string, num_replicas: number) => ({ num_replicas, placement: { tags: [tag] } });

function withoutLeader(num_replicas: number): MemberChange {
  return {
    servers: Math.max(3, num_replicas + 1),
    stream: { num_replicas },
    replicas: [num_replicas, num_replicas],
    begin: (client, name, peer) => client.api(`STREAM.PEER.REMOVE.${name}`, { peer }),
  };
}

const moved = updated(on('n1', 1), on('n2', 1));

testCrashes({
  'a stream with one replica is moved': { ...moved, playsEachStep: true },
  'a stream with two replicas is moved': { ...updated(on('odd', 2), on('even', 2)), servers: 4 },
  'a move is cancelled': {
    ...moved,
    async begin(client, name, leader) {
      await moved.begin(client, name, leader);
      const hasBegun = async () => (await client.api(`STREAM.INFO.${name}`)).cluster.replicas;
      while (!(await hasBegun()));
      await client.api(`STREAM.CANCEL_MOVE.${name}`);
    },
  },
  'the only peer is removed': withoutLeader(1),
  'one of two peers is removed': withoutLeader(2),
  'one of three peers is removed': withoutLeader(3),
});
