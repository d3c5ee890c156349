import assert from 'node:assert/strict';
import type { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import type { Stream } from '../../../src/jetstream/local/stream.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { StreamReplica } from '../../../src/jetstream/replication/stream/stream-replica.ts';

/** For tests that reach into a replica. */
export function streamReplicaOf({ replica }: Stream): StreamReplica {
  assert.ok(replica instanceof StreamReplica, 'the stream is a member of a group');
  return replica;
}

export function raftGroupOf({ replica }: Stream | Consumer): RaftGroup {
  assert.ok(replica?.group instanceof RaftGroup, 'it is a member of a group');
  return replica.group;
}
