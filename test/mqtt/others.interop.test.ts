/** The scenarios of this folder on nats-server (MQTT 3.1.1) and mosquitto (MQTT 5): are the expectations right? */
import { sideBySide } from './harness/scenarios.ts';

// Each running server has a listener for the exit.
process.setMaxListeners(50);
process.env.MQTT_SERVER ??= 'nats-server,mosquitto';

await sideBySide('other servers', () =>
  Promise.all([
    import('./connect.slow.test.ts'),
    import('./delivery.slow.test.ts'),
    import('./edges.slow.test.ts'),
    import('./first-day.slow.test.ts'),
    import('./logins.slow.test.ts'),
    import('./many-filters.slow.test.ts'),
    import('./operation.slow.test.ts'),
    import('./permissions.slow.test.ts'),
    import('./records.slow.test.ts'),
    import('./standard.slow.test.ts'),
    import('./topics.slow.test.ts'),
    import('./v5-connect.slow.test.ts'),
    import('./v5-messages.slow.test.ts'),
    import('./v5-sessions.slow.test.ts'),
    import('./websocket.slow.test.ts'),
  ]),
);
