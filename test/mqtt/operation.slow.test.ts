/** Options, reload, monitoring, events and the log of MQTT. */

import assert from 'node:assert/strict';
import { startTarget } from '../conformance/target.ts';
import { eventually } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { hashOf, kept } from './harness/packets.ts';
import { scenarios, userLine } from './harness/scenarios.ts';

const block = (more = '') => `mqtt { listen: "127.0.0.1:-1"\n${more}\n}\n`;
const store = 'jetstream { store_dir: "@DIR@" }\n';
const users = `${store}authorization { users: [${userLine('u')}] }\n`;

const refusals = {
  'mqtt requires server name to be explicitly set': `${block()}cluster { name: C, listen: "127.0.0.1:-1" }`,
  'mqtt requires JetStream to be enabled if running in standalone mode': `${block()}jetstream: false`,
  'mqtt authentication username not compatible with presence of users/nkeys':
    users + block('authorization { user: a, password: b }'),
  'mqtt authentication token not compatible with presence of users/nkeys':
    users + block('authorization { token: t }'),
  'not present as user or nkey': users + block('no_auth_user: other'),
  'ack wait must be a positive value': store + block('ack_wait: "-1s"'),
  'JS API timeout must be a positive value': store + block('js_api_timeout: "-1s"'),
  'invalid value 65536': store + block('max_ack_pending: 65536'),
};

scenarios('operation', { top: 'trace: true, debug: true, ping_interval: "1s"' }, (it) => {
  it('options that cannot work, and a port that is taken, stop the start', async (w) => {
    const taken = {
      'Unable to listen for MQTT connections': `${store}mqtt { listen: "127.0.0.1:${w.broker.ports.mqtt}" }`,
    };
    for (const [why, text] of Object.entries({ ...refusals, ...taken })) {
      const attempt = startTarget(w.broker.target.kind, { text }).then((target) => target.stop());
      await assert.rejects(attempt, new RegExp(why));
    }
  });

  it('closed connections have their reasons, and the server never pings', async (w) => {
    const idle = await w.connect();
    await (await w.connect({ clientId: 'left' })).leave();
    await w.verdict({ clientId: 'wrong', password: 'x' });
    await (await w.connect({ clientId: 'silent', keepalive: 1 })).end();
    assert.deepEqual(
      await Promise.all(['left', 'wrong', 'silent'].map((id) => w.closedBecause(id))),
      ['Client Closed', 'Authentication Failure', 'Read Error'],
    );
    await idle.getsNothing();
  });

  it('js_api_timeout closes a connection whose message nobody stores', {
    server: { mqtt: 'api_timeout: "1s"' },
  }, async (w) => {
    const device = await eventually('a login in time', () => w.connect().catch(() => undefined));
    await w.watch('$MQTT.msgs.>');
    await w.nats.api('STREAM.DELETE.$MQTT_msgs');
    device.post('t', 'x', 1);
    assert.equal(await device.end(), 'closed');
  });

  it('QoS 2 can be rejected and downgraded', { server: {} }, async (w) => {
    await w.retain('r', 'x', 2);
    w.broker.setup = { ...w.broker.setup, mqtt: 'reject_qos2_publish: true' };
    await w.broker.restart();
    assert.equal(
      await w.verdict({ will: { topic: 'w', payload: 'x', qos: 2 } }),
      'connack 0x10, closed',
    );
    await (await w.subscriber('r', 1)).gets('r=x q1 retain');
    const device = await w.subscriber('r', 2);
    await device.getsNothing();
    device.post('t', 'x', 2);
    assert.equal(await device.end(), 'closed');
    w.broker.setup = {
      ...w.broker.setup,
      mqtt: 'downgrade_qos2_subscribe: true, stream_replicas: 3',
    };
    await w.broker.restart();
    assert.deepEqual(await (await w.connect()).trySubscribe(['t'], 2), [1]);
    await w.broker.logs(
      /\[WRN\].*Downgrading subscription QoS2 to QoS1/,
      /\[WRN\].*stream replicas mismatch/,
    );
  });

  it('a reload changes new consumers, and refuses other options', {
    server: { mqtt: 'ackwait: "9s", max_inflight: 9, consumer_replicas: 1' },
  }, async (w) => {
    await w.subscriber('a', 1);
    const mqtt =
      'ack_wait: "7s", max_ack_pending: 7, stream_replicas: 1, consumer_memory_storage: true, consumer_inactive_threshold: "1h"';
    assert.match(await w.broker.reload({ mqtt }), /^Reloaded/);
    const told = [
      'ack_wait = 7s',
      'max_ack_pending = 7',
      'stream_replicas = 1',
      'consumer_replicas = 0',
      'consumer_memory_storage = true',
      'consumer_inactive_threshold = 1h0m0s',
    ];
    await w.broker.logs(
      'consumer replicas setting ignored in this server version',
      ...told.map((text) => `Reloaded: MQTT ${text}`),
    );
    await w.subscriber('b', 1);
    const made = (await w.consumers(2)).map((c) => [
      c.filter_subject,
      c.ack_wait,
      c.max_ack_pending,
      c.mem_storage,
      c.inactive_threshold,
    ]);
    assert.deepEqual(made.sort(), [
      ['$MQTT.msgs.a', 9e9, 9, undefined, undefined],
      ['$MQTT.msgs.b', 7e9, 7, true, 3600e9],
    ]);
    assert.match(
      await w.broker.reload({ mqtt: `${mqtt}, reject_qos2_publish: true` }),
      /config reload not supported for MQTT: old=/,
    );
  });

  it('with a domain, sessions are stored under its name', {
    server: {
      jetstream: 'domain: d',
      mqtt: 'js_domain: d, ack_wait: "5s", max_pending: 5, authorization { timeout: 9 }',
    },
  }, async (w) => {
    await w.connect(kept('s'));
    assert.equal(JSON.parse((await w.stored('sess', `sess.d.${hashOf('s')}`)).body).id, 's');
    await w.broker.logs(`for account "${w.account}" in domain "d"`);
    assert.deepEqual((await w.monitor('/varz')).mqtt, {
      host: '127.0.0.1',
      port: w.broker.ports.mqtt,
      auth_timeout: 9,
      tls_timeout: 2,
      js_domain: 'd',
      ack_wait: 5e9,
      max_ack_pending: 5,
    });
  });

  it('/varz and /connz show the listener and its devices', async (w) => {
    const device = await w.subscriber('w/#', 1, { clientId: 'shown' });
    await device.publish('w', 'abc');
    await device.message();
    assert.deepEqual((await w.monitor('/varz')).mqtt, {
      host: '127.0.0.1',
      port: w.broker.ports.mqtt,
      tls_timeout: 2,
      auth_timeout: 60,
    });
    const [shown, ...others] = (await w.monitor('/connz?mqtt_client=shown&subs=detail&auth=1'))
      .connections;
    assert.deepEqual(others, []);
    assert.deepEqual(shown, {
      ...shown,
      kind: 'Client',
      type: 'mqtt',
      mqtt_client: 'shown',
      account: w.account,
      authorized_user: w.account,
      subscriptions: w.isOurs ? 3 : 4,
      in_msgs: 1,
      rtt: '0s',
    });

    assert.deepEqual(
      shown.subscriptions_list_detail.map(({ sid }: Json) => sid.replace(/\w{22}$/, '…')).sort(),
      [...Array(w.isOurs ? 1 : 2).fill('$MQTT.sub.…'), 'w fwc', 'w.>'],
    );
  });

  it.ours(
    '/metrics counts devices, open and retained messages, and takeovers',
    { server: {} },
    async (w) => {
      for (let i = 0; i < 5; i++) await w.connect({ clientId: 'twin', version: 5 });
      for (const topic of 'abcde') await w.retain(topic, 'x', 1);
      const device = await w.subscriber('+', 1);
      await device.messages(3);
      await device.ping();
      const lines = (await w.broker.page('/metrics')).matchAll(/^tnatsd_mqtt_(\w+).* (\d+)$/gm);
      assert.deepEqual(
        Object.fromEntries([...lines].map(([, name, value]) => [name, Number(value)])),
        {
          connections: 3,
          connections_v5: 1,
          unacknowledged_messages: 2,
          retained_messages: 5,
          dropped_messages_total: 0,
          expired_messages_total: 0,
          oversized_messages_total: 0,
          takeovers_total: 4,
        },
      );
    },
  );

  it('events name the device, and advisories the requests made for it', async (w) => {
    const audits = await w.watch('$JS.EVENT.ADVISORY.API');
    const system = w.natsAs('sys');
    const lists = ['CONNECT', 'DISCONNECT'].map((kind) =>
      system.collect(`$SYS.ACCOUNT.${w.account}.${kind}`),
    );
    await system.flush();
    await (await w.connect({ clientId: 'told' })).leave();
    for (const list of lists) {
      const client = await eventually('an event', () =>
        list
          .map(({ payload }) => JSON.parse(`${payload}`).client)
          .find(({ client_id }) => client_id === 'told'),
      );
      assert.deepEqual(
        [client.kind, client.client_type, client.acc],
        ['Client', 'mqtt', w.account],
      );
    }
    const { client, subject } = JSON.parse(`${(await audits()).payload}`);
    assert.match(`${client.kind} ${subject}`, /^Account \$JS\.API\.STREAM\./);
  });

  it('the trace shows packets', async (w) => {
    const device = await w.subscriber('t/#', 1, {
      clientId: 'x',
      keepalive: 90,
      will: { topic: 'w', payload: 'x', qos: 1 },
    });
    await device.publish('t/a', 'abc', 1, { messageId: 7 });
    await device.message();
    await device.unsubscribe('t/#');
    await device.ping();
    await device.leave();
    await w.broker.logs(
      `Listening for MQTT clients on mqtt://127.0.0.1:${w.broker.ports.mqtt}`,
      /127\.0\.0\.1:\d+ - mid:\d+ - "x" - /,
      `<<- [CONNECT clientID=x keepAlive=2m15s will=(topic=w QoS=1 retain=false) clean username=${w.account} password=****]`,
      '->> [CONNACK sp=false rc=0]',
      '<<- [SUBSCRIBE [t/# (t.>) QoS=1] pi=1]',
      '->> [SUBACK pi=1]',
      '<<- [PUBLISH t/a dup=false QoS=1 retain=false size=3 pi=7]',
      '->> [PUBACK pi=7]',
      '->> [PUBLISH t/a dup=false QoS=1 retain=false size=3 pi=1]',
      '<<- [PUBACK pi=1]',
      '<<- [UNSUBSCRIBE [t/# (t.>)] pi=2]',
      '->> [UNSUBACK pi=2]',
      '<<- [PINGREQ]',
      '->> [PINGRESP]',
      '<<- [DISCONNECT]',
    );
  });

  const canary = {
    top: 'trace: true, debug: true',
    logins: `accounts { A { jetstream: enabled, users: [{ user: u, password: canary }] }, S { users: [${userLine('sys')}] } }\nsystem_account: S`,
  };

  it('CVE-2026-33216: the password of a device is in no page, event or log', {
    server: canary,
  }, async (w) => {
    const system = w.natsAs('sys');
    const events = system.collect('$SYS.>');
    await system.flush();
    await w.verdict({ username: 'u', password: 'canary-wrong' });
    await w.connect({ username: 'u', password: 'canary' });
    await (await w.connect({ username: 'u', password: 'canary' })).leave();
    await eventually('the last event', () =>
      events.some(({ subject }) => subject === '$SYS.ACCOUNT.A.DISCONNECT'),
    );
    const pages = await Promise.all(
      ['/connz?auth=1&state=all', '/varz', '/accountz?acc=A'].map((path) => w.broker.page(path)),
    );
    assert.doesNotMatch(
      [...pages, ...events.map(({ payload }) => payload), w.broker.target.log()].join(),
      /canary/,
    );
  });
});
