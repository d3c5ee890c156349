/** MQTT 5 beside NATS clients: headers, requests, queue groups. */

import assert from 'node:assert/strict';
import { everyQos, hashOf, lineOf } from './harness/packets.ts';
import { eachEnds, named, scenarios } from './harness/scenarios.ts';
import { headerLines } from './harness/world.ts';

scenarios('MQTT 5 and NATS', { versions: [5] }, (it) => {
  const tidy = (lines: string[]) => lines.map((line) => line.replace(/: ?/, ':'));
  const has = (lines: string[], ...wanted: string[]) =>
    assert.deepEqual(
      wanted.filter((line) => !tidy(lines).includes(line)),
      [],
      lines.join(' | '),
    );

  it.ours('properties become headers, and the response topic the reply subject', async (w) => {
    const heard = await w.watch('t');
    const device = await (await w.connect({ clientId: 'p' })).subscribe('t', 1, { nl: true });
    await w.subscriber('t', 1);
    const properties = {
      contentType: 'a/b',
      payloadFormatIndicator: true,
      responseTopic: 'r/a',
      correlationData: Buffer.from('id'),
      messageExpiryInterval: 600,
      userProperties: { k: ['1', '2'] },
    };
    await device.publish('t', 'x', 1, { properties, retain: true });
    const { reply, header } = await heard();
    const common = [
      'Nmqtt-Pub:13',
      'Content-Type:a/b',
      'Nmqtt-Format:1',
      'Nmqtt-Correlation:aWQ=',
      'k:1',
      'k:2',
    ];
    assert.equal(reply, 'r.a');
    has(headerLines(header), ...common);
    has(
      (await w.stored('msgs', 'msgs.t')).headers,
      ...common,
      'Nmqtt-Reply:r.a',
      `Nmqtt-Client:${hashOf('p')}`,
    );
    assert.ok(
      Math.abs(Number(/Nmqtt-Expiry: ?(\d+)/.exec(header)?.[1]) - Date.now() - 600_000) < 60_000,
      header,
    );
  });

  it.ours('no user property steers the server or breaks a header', async (w) => {
    const [heard, device] = [await w.watch('t'), await w.subscriber('t', 2)];
    const userProperties = {
      'Nats-Rollup': 'all',
      'nats-ttl': '1s',
      'Nats-Expected-Stream': 'X',
      'NMQTT-Pub': '0',
      $x: 'y',
      'a b': 'c',
      k: 'v\r\nNats-Msg-Id: 1',
    };
    for (const qos of everyQos) {
      assert.equal(await w.publish('t', 'x', qos, { properties: { userProperties } }), 0);
      for (const line of headerLines((await heard()).header))
        assert.match(line, /^Nmqtt-(Pub|Client|User):/);
      assert.deepEqual((await device.message()).properties, { userProperties });
    }
  });

  it.ours('headers become properties, but for those of the server', async (w) => {
    const device = await w.subscriber('t', 1);
    const header = [
      'k: 1',
      'k: 2',
      'Nats-Msg-Id: x',
      'Nmqtt-Other: x',
      'Content-Type: a/b',
      'Nmqtt-Format: 1',
      'Nmqtt-Correlation: aWQ=',
      '',
    ].join('\r\n');
    w.nats.publish('t', 'expired', { headers: { 'Nmqtt-Expiry': 1000 } });
    w.nats.peer.publish('t', 'r.a', 'x', header);
    assert.deepEqual((await device.message()).properties, {
      userProperties: { k: ['1', '2'] },
      contentType: 'a/b',
      payloadFormatIndicator: true,
      correlationData: Buffer.from('id'),
      responseTopic: 'r/a',
    });
  });

  it.ours('nothing that a NATS client sends makes a packet malformed', async (w) => {
    const device = await w.subscriber('#');
    const headers = [
      'k: \xff',
      'k: a\0b',
      `k: ${'x'.repeat(70_000)}`,
      'no colon',
      'Content-Type: a\r\nContent-Type: b',
      'Nmqtt-User: %ff=%',
      'Nmqtt-Expiry: 99999999999999999999',
      'Nmqtt-Format: 7',
      `Nmqtt-Correlation: ${'A'.repeat(90_000)}`,
      'Nmqtt-Reply: a.#',
    ];
    for (const subject of ['a.+', 'a#', '\xff', 'a\0']) w.nats.publish(subject, 'no topic');
    for (const header of headers) w.nats.peer.publish('t', '', 'x', `${header}\r\n`);
    w.nats.peer.publish('t', 'r.+', 'x');
    for (const message of await device.messages(headers.length + 1)) {
      assert.equal(lineOf(message), 't=x q0');
      assert.doesNotMatch(
        JSON.stringify(message.properties),
        /\ufffd|\\u0000|[+#]|"contentType":\[/,
      );
    }
  });

  it.ours(
    'a device answers a NATS request, once if allow_responses says so',
    { permissions: 'subscribe: ask, allow_responses: true' },
    async (w) => {
      const device = await w.subscriber('ask', 1, w.limited);
      const answer = w.nats.request('ask', 'question');
      const { responseTopic } = (await device.message()).properties;
      assert.deepEqual(
        [
          await device.publish(responseTopic, 'answer', 1),
          await device.publish(responseTopic, 'again', 1),
        ],
        [0, 0x87],
      );
      assert.equal(`${(await answer)?.payload}`, 'answer');
      for (const qos of [1, 2] as const) {
        await w.publish('ask', 'stored', 1, { properties: { responseTopic: `r/${qos}` } });
        const heard = await w.watch(`r.${qos}`);
        assert.equal(
          await device.publish((await device.message()).properties.responseTopic, 'answer', qos),
          0,
        );
        await heard();
      }
    },
  );

  it.ours('a NATS service answers a device, also with the headers of the request', async (w) => {
    w.nats.subscribe('ask', ({ reply, header }) =>
      w.nats.peer.publish(reply, '', 'answer', `${headerLines(header).join('\r\n')}\r\n`),
    );
    await w.nats.flush();
    const device = await w.subscriber('answers');
    for (const qos of everyQos) {
      const correlationData = Buffer.of(qos);
      await device.publish('ask', 'x', qos, {
        properties: { responseTopic: 'answers', correlationData },
      });
      const message = await device.message();
      assert.deepEqual(
        [lineOf(message), message.properties.correlationData],
        ['answers=answer q0', correlationData],
      );
    }
  });

  it.ours('a response topic cannot aim at subjects of the server', async (w) => {
    await eachEnds(
      '90',
      named(['_GR_/x', '_R_/x', '$JS/ACK/x', '$MQTT/rmsgs/x']),
      async (responseTopic) =>
        (
          await (await w.connect()).publish('t', 'x', 1, { properties: { responseTopic } })
        ).toString(16),
    );
  });

  it.ours('response information names an inbox that only its device subscribes to', async (w) => {
    const device = await w.connect({
      clientId: 'asker',
      properties: { requestResponseInformation: true },
    });
    const inbox = `_INBOX/${hashOf('asker')}`;
    assert.equal(device.connack.properties.responseInformation, inbox);
    await device.subscribe(`${inbox}/#`);
    await w.publish(`${inbox}/1`, 'x');
    await device.gets(`${inbox}/1=x q0`);
    assert.deepEqual(await (await w.connect()).trySubscribe([`${inbox}/#`]), [0x87]);
  });

  it.ours('a shared subscription is a queue group', async (w) => {
    const device = await (await w.subscriber('$share/workers/t')).subscribe('end');
    const heard = w.nats.collect('t workers');
    for (let i = 0; i < 60; i++) w.nats.publish('t', 'x');
    w.nats.publish('end');
    await w.nats.flush();
    assert.ok(heard.length > 0 && heard.length < 60, `${heard.length} for NATS`);
    await device.gets(...Array(60 - heard.length).fill('t=x q0'), 'end= q0');
  });
});
