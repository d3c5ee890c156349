/** Programs that people run against mosquitto, with their default settings. Needs mosquitto and Paho C from Debian, Go and Python. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { describe, it } from 'node:test';
import { connect } from 'mqtt';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';
import { env, goClient, sources } from './clients/paho.ts';
import { Broker } from './harness/broker.ts';
import { startMqttCluster } from './harness/cluster.ts';
import { World } from './harness/world.ts';

const recoveryMsMax = 90_000;

/** Returns what it has printed so far. */
function run(t: Cleanup, program: string, words: string): () => string {
  const child = spawn('stdbuf', ['-oL', program, ...words.split(' ')], {
    env,
    cwd: sources,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  t.after(() => void child.kill('SIGKILL'));
  let printed = '';
  for (const out of [child.stdout, child.stderr]) out.on('data', (text) => (printed += text));
  return () => printed;
}

describe('programs', { concurrency: true }, () => {
  it('a bridge of mosquitto carries both directions, without an echo', async (t) => {
    const ours = new World(t, await Broker.start(t, 'tnatsd'));
    const here = await ours.subscriber('home/#', 1);
    const state = await ours.subscriber('$SYS/broker/connection/+/state');
    await ours.retain('home/Living Room', 'kept', 1);
    await here.gets('home/Living Room=kept q1');
    const mosquitto = `connection cloud\naddress 127.0.0.1:${ours.broker.ports.mqtt}\ntopic home/# both 1`;
    const theirs = new World(t, await Broker.start(t, 'mosquitto', { mosquitto }));
    assert.equal(`${(await state.message()).payload}`, '1');
    await theirs.knowsRetained('home/Living Room');
    const there = await theirs.subscriber('home/#', 1);
    await there.gets('home/Living Room=kept q1 retain');
    for (const [side, text] of [
      [theirs, 'up'],
      [ours, 'down'],
    ] as const) {
      await side.retain(`home/${text}`, text, 1);
      for (const device of [here, there]) await device.getsOnly(`home/${text}=${text} q1`);
    }
    await (await theirs.subscriber('home/down')).gets('home/down=down q0 retain');
    await (await ours.subscriber('home/up')).gets('home/up=up q0 retain');
  });

  it('Paho C speaks each version, over TCP and WebSocket', async (t) => {
    const w = new World(t, await Broker.start(t, 'tnatsd'));
    const { mqtt, websocket } = w.broker.ports;
    const texts = [...'abcdefgh'];
    for (const text of texts) await w.retain(`state/${text}`, text, 1);
    const ways = [`tcp://127.0.0.1:${mqtt}`, `ws://127.0.0.1:${websocket}/mqtt`].flatMap((url) =>
      [31, 311, 5].map(
        (version) => `-c ${url} -V ${version} -q 1 -i ${url.slice(0, 2)}.${version}`,
      ),
    );
    const use = async (way: string, i: number) => {
      const printed = run(t, 'paho_c_sub', `${way} -t state/#`);
      await eventually(`retained messages for ${way}`, () =>
        texts.every((text) => printed().includes(`state/${text}`)),
      );
      const watcher = await w.subscriber(`from/${i}`, 1);
      run(t, 'paho_c_pub', `${way}.pub -t from/${i} -m x`);
      await watcher.gets(`from/${i}=x q1`);
    };
    await Promise.all(ways.map(use));
  });

  it('clients come back by themselves: after a rolling restart, and after a time without a leader', async (t) => {
    const kinds = ['tnatsd', 'tnatsd', 'tnatsd'] as const;
    const { cluster, ports, connect: connectTo } = await startMqttCluster(t, [...kinds]);
    const port = ports[0]!;
    const heard = new Map<string, () => string>();
    for (const protocolVersion of [4, 5] as const) {
      let text = '';
      const client = connect(`mqtt://127.0.0.1:${port}`, { protocolVersion });
      t.after(() => void client.end(true));
      client.on('error', () => {}).on('message', (_topic, payload) => (text += payload));
      client.subscribe('state');
      heard.set(`MQTT.js, level ${protocolVersion}`, () => text);
      heard.set(
        `Paho for Python, level ${protocolVersion}`,
        run(t, 'python3', `paho_listener.py ${port} ${protocolVersion} state`),
      );
      heard.set(
        `Paho for Go, level ${protocolVersion}`,
        run(t, goClient, `mqtt://127.0.0.1:${port} ${protocolVersion} state listen`),
      );
    }
    heard.set('mosquitto_sub', run(t, 'mosquitto_sub', `-h 127.0.0.1 -p ${port} -t state`));
    // It does not subscribe again, so the server is asked whether it is back.
    run(t, 'paho_c_sub', `-h 127.0.0.1 -p ${port} -t state -i paho`);
    const hasPaho = async () => {
      const page = await fetch(
        `http://127.0.0.1:${cluster.nodes[0]!.ports.http}/connz?mqtt_client=paho`,
      );
      return (await page.text()).includes('"mqtt_client"');
    };
    const allHear = async (text: string) => {
      const retain = async () => (await connectTo(0)).publish('state', text, 1, { retain: true });
      await eventually(
        'a publisher',
        () =>
          retain().then(
            () => true,
            () => false,
          ),
        recoveryMsMax,
      );
      for (const [name, printed] of heard)
        await eventually(`${text} at ${name}`, () => printed().includes(text), recoveryMsMax);
      await eventually('Paho C', hasPaho, recoveryMsMax);
    };
    await allHear('first');
    for (const node of cluster.nodes) {
      await node.stop();
      await node.start();
      await cluster.until(`${node.name} is healthy`, async () => !(await node.healthError()));
    }
    await allHear('rolled');
    const [first, ...others] = cluster.nodes;
    for (const node of cluster.nodes) await node.kill();
    await first!.start();
    await assert.rejects(
      eventually('the port', () => first!.log.join().includes('Server is ready')).then(() =>
        connectTo(0),
      ),
      /closed before/,
    );
    for (const node of others) await node.start();
    await allHear('healed');
  });
});
