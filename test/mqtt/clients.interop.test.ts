/** Real MQTT clients: on tnatsd, and beside it on nats-server (3.1.1) and mosquitto (5). Needs Go, Python and mosquitto's tools. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { useMqttJs } from './clients/javascript.ts';
import { goClient, run, sources } from './clients/paho.ts';
import { Broker } from './harness/broker.ts';
import { World } from './harness/world.ts';

/** They do not speak WebSocket. */
async function useMosquittoTools(w: World): Promise<void> {
  const server = `-h 127.0.0.1 -p ${w.broker.ports.mqtt} -V ${w.version === 5 ? 5 : 311}`;
  const tool = (name: string, words: string) =>
    run(`mosquitto_${name}`, `${server} ${words}`.split(' '));
  await tool('pub', '-t state -m on -r -q 1');
  assert.equal(await tool('sub', '-t state -C 1 -F %t,%p,%r'), 'state,on,1\n');
  await tool('sub', '-t tools/# -q 2 -c -i tools -E');
  for (const qos of [1, 2]) await tool('pub', `-t tools/a -m away -q ${qos}`);
  assert.equal(await tool('sub', '-t tools/# -q 2 -c -i tools -C 2 -F %p,%q'), 'away,1\naway,2\n');
  const responder = await w.subscriber('ask', 1);
  const answer = tool('rr', '-t ask -e answer -m question -q 1');
  const { properties } = await responder.message();
  await responder.publish(w.version === 5 ? properties.responseTopic : 'answer', 'yes');
  assert.equal(await answer, 'yes\n');
}

/** nats-server acknowledges a retained message before new subscribers can get it, so it gets those of the clients in advance. */
async function retainInAdvance(w: World): Promise<void> {
  const topics = ['js', 'py', 'go'].flatMap((name) => [`${name}TCP/a`, `${name}WebSocket/a`]);
  for (const topic of topics) await w.retain(topic, 'state', 1);
  await w.retain('state', 'on', 1);
  await w.knowsRetained('state');
}

for (const [kind, version] of [
  ['nats-server', 4],
  ['tnatsd', 4],
  ['mosquitto', 5],
  ['tnatsd', 5],
] as const) {
  test(`clients on ${kind}, level ${version}`, { concurrency: 4 }, async (t) => {
    const broker = await Broker.start(t, kind, { websocket: 'no_tls: true' });
    if (kind === 'nats-server') await retainInAdvance(new World(t, broker, version));
    const urls = {
      TCP: `mqtt://127.0.0.1:${broker.ports.mqtt}`,
      WebSocket: `ws://127.0.0.1:${broker.ports.websocket}/mqtt`,
    };
    const libraries = Object.entries(urls).flatMap(([way, url]) => [
      t.test(`MQTT.js, ${way}`, { timeout: 60_000 }, (t) => useMqttJs(t, url, version, `js${way}`)),
      t.test(`Paho for Python, ${way}`, async () => {
        await run('python3', [join(sources, 'paho_client.py'), url, `${version}`, `py${way}`]);
      }),
      t.test(`Paho for Go, ${way}`, async () => {
        await run(goClient, [url, `${version}`, `go${way}`]);
      }),
    ]);
    await Promise.all([
      ...libraries,
      t.test("mosquitto's tools", (t) => useMosquittoTools(new World(t, broker, version))),
    ]);
  });
}
