/** The scenarios of this folder on nats-server (MQTT 3.1.1) and mosquitto (MQTT 5): are the expectations right? */
import { sideBySide } from './harness/scenarios.ts';

// Each running server has a listener for the exit.
process.setMaxListeners(50);
process.env.MQTT_SERVER ??= 'nats-server,mosquitto';

await sideBySide('other servers', () =>
  Promise.all([
    import('./connect.test.ts'),
    import('./delivery.test.ts'),
    import('./edges.test.ts'),
    import('./first-day.test.ts'),
    import('./logins.test.ts'),
    import('./many-filters.test.ts'),
    import('./operation.test.ts'),
    import('./permissions.test.ts'),
    import('./records.test.ts'),
    import('./standard.test.ts'),
    import('./topics.test.ts'),
    import('./v5-connect.test.ts'),
    import('./v5-messages.test.ts'),
    import('./v5-sessions.test.ts'),
    import('./websocket.test.ts'),
  ]),
);
