/** The scenarios of MQTT 5 on a cluster, each client on another server than the one before. */
import { sideBySide } from './harness/scenarios.ts';

// Each running server has a listener for the exit.
process.setMaxListeners(50);
process.env.MQTT_CLUSTER = '1';

await sideBySide(
  'across servers',
  () =>
    Promise.all([
      import('./queues.slow.test.ts'),
      import('./standard.slow.test.ts'),
      import('./v5-messages.slow.test.ts'),
      import('./v5-sessions.slow.test.ts'),
    ]),
  2,
);
