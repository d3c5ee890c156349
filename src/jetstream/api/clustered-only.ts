/** What only a cluster can do: leaders that step down, and peers that go. A single server refuses. */

import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-handler.ts';

function clusteredOnly(subject: string, type: string): ApiHandler {
  return {
    subjects: [subject],
    type: `${type}_response`,
    reads: true,
    before() {
      throw apiError('JSClusterRequired');
    },
    handle: () => undefined,
  };
}

export const clusteredOnlyApis: readonly ApiHandler[] = [
  clusteredOnly('STREAM.LEADER.STEPDOWN.*', 'stream_leader_stepdown'),
  clusteredOnly('STREAM.CANCEL_MOVE.*', 'stream_cancel_move'),
  clusteredOnly('STREAM.PEER.REMOVE.*', 'stream_remove_peer'),
  clusteredOnly('STREAM.PEER.EVACUATE.*', 'stream_evacuate_peer'),
  clusteredOnly('CONSUMER.LEADER.STEPDOWN.*.*', 'consumer_leader_stepdown'),
  clusteredOnly('CONSUMER.PEER.REMOVE.*.*', 'consumer_remove_peer'),
  clusteredOnly('CONSUMER.PEER.EVACUATE.*.*', 'consumer_evacuate_peer'),
];
