/** No crash at any step of scaling costs a message or an acknowledgement that was confirmed. */

import { addConsumer } from '../steps/meta-steps.ts';
import { ackWaitMs } from '../steps/promised-load.ts';
import { testCrashes, testFoldedCrashes, updated } from './crash-at-each-step.ts';

testCrashes({
  'a stream is scaled down': { ...updated({}, { num_replicas: 1 }), playsEachStep: true },
  'a work queue is scaled down': updated({ retention: 'workqueue' }, { num_replicas: 1 }),
  'a stream is scaled up': updated({ num_replicas: 1 }, { num_replicas: 3 }),
  'a consumer is scaled down': {
    servers: 3,
    stream: {},
    replicas: [3, 1],
    playsEachStep: true,
    begin: (client, name) =>
      addConsumer(client, name, 'C', { ack_wait: ackWaitMs * 1e6, num_replicas: 1 }),
  },
});

testFoldedCrashes('a stream is scaled up', updated({ num_replicas: 1 }, { num_replicas: 3 }));
