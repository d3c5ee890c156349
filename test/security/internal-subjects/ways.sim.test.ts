/**
 * Every closed row of the table against every way by which a user can make a message appear on a subject. A subscriber on each
 * server watches the subjects. Each way is also tried with an ordinary subject, which shows that it works at all.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate, type Packet } from 'mqtt-packet';
import { wayHash } from '../../../src/cluster/gateway/remote-cluster.ts';
import type { JsClient } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { closedSubjects, subjectsOf } from './samples.ts';
import {
  accountsWith,
  dialPort,
  leafListener,
  ports,
  rawLeafAt,
  trafficSettings,
} from './sim-hub.ts';

const ordinary = 'an.ordinary.subject';
const tried = [ordinary, ...closedSubjects];

interface Scene {
  readonly cluster: SimJsCluster;
  /** In account A, on the first server. */
  readonly client: JsClient;
  /** In account B, on the same server. */
  readonly other: JsClient;
}

/** `index` is that of the subject in `tried`; the configuration has names for it. */
type Way = (scene: Scene, subject: string, index: number) => unknown;

const each = (line: (subject: string, index: number) => string): string =>
  tried.map(line).join('\n');
const configured = {
  A: `mappings {\n${each((subject, i) => `"mapped.${i}": "${subject}"`)}\n}
    exports: [\n${each((subject) => `{ service: "${subject}" }`)}\n]
    imports: [{ service: { account: B, subject: echo } }]`,
  B: `exports: [{ service: echo }]
    imports: [\n${each((subject, i) => `{ service: { account: A, subject: "${subject}" }, to: "imported.${i}" }`)}\n]`,
};
/** A configuration of its own, because a latency subject may not be exported. */
const measured = {
  A: `exports: [\n${each((subject, i) => `{ service: "measured.${i}", latency: { sampling: 100, subject: "${subject}" } }`)}\n]`,
  B: `imports: [\n${each((_, i) => `{ service: { account: A, subject: "measured.${i}" } }`)}\n]`,
};

function device({ cluster }: Scene, hello: object, ...packets: Packet[]): void {
  const wire = dialPort(cluster, cluster.node('n1'), ports.mqtt)({ onBytes() {}, onClose() {} });
  const connect = { cmd: 'connect', protocolVersion: 5, clientId: '', ...hello } as Packet;
  for (const packet of [connect, ...packets]) wire.write(generate(packet, { protocolVersion: 5 }));
  cluster.time.after(1000, () => wire.close());
}

const topicOf = (subject: string): string => subject.replaceAll('.', '/');
const publish = { cmd: 'publish', payload: 'x', qos: 0, dup: false, retain: false } as const;
const asReply =
  (to: string, body: string | object = ''): Way =>
  ({ client }, subject) =>
    client.publish(to, body, {}, subject);
const pushTo = (client: JsClient, deliver_subject: string) =>
  client.tryApi('CONSUMER.CREATE.S', {
    stream_name: 'S',
    config: {
      deliver_subject,
      inactive_threshold: 1e9,
      opt_start_seq: 1,
      deliver_policy: 'by_start_sequence',
    },
  });

async function republish(
  { client }: Scene,
  dest: string,
  name: string,
  more: object = {},
): Promise<void> {
  const config = {
    name,
    storage: 'memory',
    republish: { src: `${name}.out`, dest },
    subjects: [`${name}.*`],
    ...more,
  };
  await client.tryApi(`STREAM.CREATE.${name}`, config);
}

const waysOfClients: Record<string, Way> = {
  'a publication': ({ client }, subject) => client.publish(subject, 'x'),
  'the reply of an API request': asReply('$JS.API.INFO'),
  'the reply of a stream': asReply('s'),
  'the reply of a pull request': asReply('$JS.API.CONSUMER.MSG.NEXT.S.pull', { no_wait: true }),
  'the reply of a direct get': asReply('$JS.API.DIRECT.GET.S', { seq: 1 }),
  'the reply of an acknowledgement': asReply('$JS.ACK.S.pull.1.1.1.1.0', '+WPI'),
  'the reply of a service on another server': asReply('service'),
  'the reply of a service in another account': asReply('echo'),
  'the reply of the system account': asReply('$SYS.REQ.ACCOUNT.PING.STATZ'),
  'a push consumer': ({ client }, subject) => pushTo(client, subject),
  'a snapshot': ({ client }, deliver_subject) =>
    client.tryApi('STREAM.SNAPSHOT.S', { deliver_subject }),
  'a trace': ({ client }, subject) =>
    client.publish('nowhere', '', { headers: { 'Nats-Trace-Dest': subject } }),
  'a republished message': async (scene, subject, i) => {
    await republish(scene, subject, `R${i}`);
    scene.client.publish(`R${i}.out`);
  },
  'a scheduled message that is republished': async (scene, subject, i) => {
    await republish(scene, subject, `T${i}`, { allow_msg_schedules: true });
    const headers = {
      'Nats-Schedule': '@at 2000-01-01T00:00:00Z',
      'Nats-Schedule-Target': `T${i}.out`,
    };
    scene.client.publish(`T${i}.schedule`, '', { headers });
  },
  'a mapping': ({ client }, _subject, i) => client.publish(`mapped.${i}`),
  'a mapping of a reply': ({ client }, _subject, i) =>
    client.publish('echo', '', {}, `mapped.${i}`),
  'an import': ({ other }, _subject, i) => other.publish(`imported.${i}`),
  'an import, by a stream': ({ other }, _subject, i) => other.publish('b', '', {}, `imported.${i}`),
  'a topic': (scene, subject) => device(scene, {}, { ...publish, topic: topicOf(subject) }),
  'a will': (scene, subject) => device(scene, { will: { topic: topicOf(subject), payload: 'x' } }),
  'a response topic': (scene, subject) =>
    device(scene, {}, { ...publish, topic: 's', properties: { responseTopic: topicOf(subject) } }),
};

/** Returns what tells, and forgets, the subjects on which something has come. */
function watch(cluster: SimJsCluster): () => string[] {
  const heard = new Set<string>();
  for (const node of cluster.nodes) {
    const spy = cluster.client(node);
    for (const subject of tried) spy.subscribe(subject, () => heard.add(subject));
  }
  return () => tried.filter((subject) => heard.delete(subject));
}

async function prepare(traffic: string, jetstream = '', more = configured): Promise<Scene> {
  const own = (): string => `${leafListener}\nmqtt { port: ${ports.mqtt} }`;
  const cluster = await SimJsCluster.start({
    accounts: accountsWith(traffic, more),
    own,
    jetstream,
  });
  const [client, other] = [cluster.client(), cluster.client(undefined, 'B')];
  await client.api('STREAM.CREATE.S', {
    name: 'S',
    subjects: ['s'],
    num_replicas: 3,
    allow_direct: true,
  });
  await other.api('STREAM.CREATE.B', { name: 'B', subjects: ['b'] });
  await client.store('s', 'x');
  await client.api('CONSUMER.CREATE.S.pull', {
    stream_name: 'S',
    config: { durable_name: 'pull', ack_policy: 'explicit' },
  });
  for (const [account, subjects] of [
    ['A', ['service', 'measured.*']],
    ['B', ['echo']],
  ] as const) {
    const service = cluster.client(cluster.node('n3'), account);
    for (const subject of subjects)
      service.subscribe(subject, ({ reply }) => service.publish(reply, 'x'));
  }
  const scene = { cluster, client, other };
  // The first device makes the streams of MQTT.
  device(scene, {});
  await cluster.sleep(3000);
  return scene;
}

async function reached(scene: Scene, heard: () => string[], way: Way): Promise<string[]> {
  await scene.cluster.sleep(100);
  heard();
  for (const [index, subject] of tried.entries()) await way(scene, subject, index);
  await scene.cluster.sleep(2500);
  return heard();
}

const inOrder = (...subjects: string[]): string[] => tried.filter((one) => subjects.includes(one));

for (const traffic of trafficSettings) {
  test(`cluster_traffic ${traffic}: no way of a client leads to a closed subject`, async (t) => {
    const scene = await prepare(traffic);
    const heard = watch(scene.cluster);
    for (const [name, way] of Object.entries(waysOfClients))
      await t.test(name, async () =>
        assert.deepEqual(await reached(scene, heard, way), [ordinary]),
      );
  });

  test(`cluster_traffic ${traffic}: a leaf node reaches only what is open to leaf nodes`, async (t) => {
    for (const domain of ['', 'hub']) {
      const scene = await prepare(traffic, domain && `domain: ${domain}`);
      const heard = watch(scene.cluster);
      // Every client can read this id in the INFO of that server.
      const server_id = scene.cluster.node('n2').program!.server.identity.serverId;
      const leaf = rawLeafAt(scene.cluster, scene.cluster.node('n1'), { server_id, domain });
      const sharers = domain === '' ? [] : subjectsOf('sessionSharers');
      const open = inOrder(ordinary, ...subjectsOf('leafNodes'), ...sharers);
      const header = (subject: string) => `NATS/1.0\r\nNats-Trace-Dest: ${subject}\r\n\r\n`;
      const ways: Record<string, [Way, string[]]> = {
        'a message': [(_, subject) => leaf.publish(subject, 'x'), open],
        'the reply of a stream': [(_, reply) => leaf.publish('s', 'x', { reply }), open],
        'the reply of a service': [
          (_, reply) => leaf.publish('service', 'x', { reply }),
          [ordinary],
        ],
        'a mapping': [(_, _subject, i) => leaf.publish(`mapped.${i}`), [ordinary]],
        'a trace': [
          (_, subject) => leaf.publish('nowhere', '', { header: header(subject) }),
          [ordinary],
        ],
      };
      for (const [name, [way, expected]] of Object.entries(ways)) {
        await t.test(`${name}, ${domain === '' ? 'without' : 'with'} a domain`, async () =>
          assert.deepEqual(await reached(scene, heard, way), expected),
        );
      }
      assert.equal(leaf.isClosed, false);
    }
  });
}

test('the latency of a service is reported on no closed subject', async () => {
  const scene = await prepare('owner', '', measured);
  const way: Way = ({ other }, _subject, i) => other.request(`measured.${i}`);
  assert.deepEqual(await reached(scene, watch(scene.cluster), way), [ordinary]);
});

test('nothing closed crosses a gateway, also not behind the prefix of its replies', async () => {
  const cluster = new SimJsCluster({ servers: 2, accounts: accountsWith('owner') });
  const [near, far] = [cluster.node('n1'), cluster.node('n2')];
  const gateways = cluster.nodes.map(
    ({ name, address }) => `{ name: ${name}, url: "nats://${address}:7222" }`,
  );
  for (const node of cluster.nodes) {
    node.config = `accounts { A { users: [{ user: a, password: a }] }, SYS {} }\nsystem_account: SYS\n${leafListener}
      gateway { name: ${node.name}, port: 7222, gateways: [${gateways}] }`;
  }
  await cluster.startAll();
  await cluster.sleep(3000);
  const heard = new Set<string>();
  const spy = cluster.client(far);
  for (const subject of tried) spy.subscribe(subject, () => heard.add(subject));
  const client = cluster.client(near);
  const scene = { cluster, client, other: client };
  const reach = (way: Way) => reached(scene, () => tried.filter((one) => heard.delete(one)), way);
  const leaf = rawLeafAt(cluster, near);
  const way = `_GR_.${wayHash(far.name)}.${wayHash(far.program!.server.identity.serverId)}.`;
  const open = inOrder(ordinary, ...subjectsOf('leafNodes'));
  assert.deepEqual(await reach((_, subject) => client.publish(subject)), [ordinary]);
  assert.deepEqual(await reach((_, subject) => leaf.publish(subject)), open);
  assert.deepEqual(await reach((_, subject) => leaf.publish(way + subject)), open);
});
