/** What makes servers listen and ask. Nothing here expects an answer: any may be forged. */

import { generate, type Packet } from 'mqtt-packet';
import { dismissLossesSubject } from '../../../src/jetstream/recovery/recovery-protocol.ts';
import { publicKeyOf } from '../../conformance/keys.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { decodePacket, firstPacket } from '../../mqtt/harness/packets.ts';
import { OffloadCluster } from '../../offload/offload-cluster.ts';
import { down } from '../../offload/sim-s3.ts';
import type { JsClient, Json } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { formWithHub } from '../../replication/harness/with-hub.ts';
import { setOption } from '../../replication/moves/balance-world.ts';
import { leafListener, rawLeafAt } from '../../security/internal-subjects/sim-hub.ts';
import type { Wire } from '../../sim/admin/ground.ts';
import { simWire } from '../../sim/admin/wires.ts';
import { signedJwt } from './reshape.ts';

export interface Tour {
  /** In which strangers publish. */
  readonly accounts: readonly string[];
  /** One of so many readers gets forged messages in a run, so that the others are reached at all. */
  readonly oneIn: number;
  /** Only these readers do. */
  readonly only?: RegExp;
  start(seed: number): Promise<SimJsCluster>;
  play(cluster: SimJsCluster, answers: string[]): Promise<void>;
}

const briefly = { timeoutMs: 1500 };

const accounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }]
      exports: [{ service: work, latency: { sampling: 100, subject: measured } }, { service: "$JS.API.>" }] }
  B { jetstream: enabled, users: [{ user: b, password: b }]
      imports: [{ service: { account: A, subject: work } }
        { service: { account: A, subject: "$JS.API.>" }, to: "other.>" }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a
mqtt { port: 1883 }`;

class Visitor {
  readonly cluster: SimJsCluster;
  readonly client: JsClient;
  readonly replicas: number;
  private readonly answers: string[];

  constructor(cluster: SimJsCluster, answers: string[], account = 'A', node?: SimJsNode) {
    this.cluster = cluster;
    this.client = cluster.client(node, account);
    this.replicas = cluster.nodes.length;
    this.answers = answers;
  }

  async ask(subject: string, body: string | object = '', headers = {}): Promise<Json> {
    const answer = await this.client.request(subject, body, { ...briefly, headers });
    const text = answer?.payload.toString() ?? '';
    this.answers.push(text);
    try {
      return JSON.parse(text) ?? {};
    } catch {
      return {};
    }
  }

  api(what: string, body: string | object = ''): Promise<Json> {
    return this.ask(`$JS.API.${what}`, body);
  }

  stream(name: string, config: object = {}, verb = 'CREATE'): Promise<Json> {
    return this.api(`STREAM.${verb}.${name}`, { name, num_replicas: this.replicas, ...config });
  }

  consumer(stream: string, name: string, more: object = {}): Promise<Json> {
    const config = { durable_name: name, ack_policy: 'explicit', ...more };
    return this.api(`CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
  }
}

const origin = { subjects: ['o.*'], allow_direct: true, allow_msg_ttl: true, allow_atomic: true };

async function streams(v: Visitor): Promise<void> {
  await v.stream('o', origin);
  await v.stream('n', { allow_msg_counter: true });
  await v.stream('i', { retention: 'interest' });
  await v.consumer('i', 'own', {
    deliver_subject: 'own',
    ack_policy: 'flow_control',
    max_ack_pending: 2,
  });
  const transforms = [{ src: 'o.*', dest: 'p.{{wildcard(1)}}' }];
  await v.stream('m', { mirror: { name: 'o', subject_transforms: transforms } });
  await v.stream('far', { mirror: { name: 'o', external: { api: '$JS.API', deliver: 'd' } } });
  await v.stream('sum', { allow_msg_counter: true, sources: [{ name: 'n' }] });
  const own = { name: 'i', consumer: { name: 'own', deliver_subject: 'own' } };
  await v.stream('s', { sources: [{ name: 'o', filter_subject: 'o.a' }, own] });
  for (let i = 0; i < 6; i++) {
    await v.ask('o.a', '{"a":1}', { 'Nats-Msg-Id': i, 'Nats-TTL': '1m' });
    await v.ask('o.b', 'x', {
      'Nats-Batch-Id': i,
      'Nats-Batch-Sequence': 1,
      'Nats-Batch-Commit': 1,
    });
    await v.ask('n', '', { 'Nats-Incr': '+1' });
    await v.ask('i', 'x');
    await v.cluster.sleep(1000);
  }
  await v.api('DIRECT.GET.o', { seq: 1, batch: 2, next_by_subj: 'o.*', max_bytes: 1000 });
  await v.api('STREAM.MSG.GET.o', { last_by_subj: 'o.a' });
  await v.api('STREAM.MSG.DELETE.o', { seq: 2, no_erase: true });
  await v.api('STREAM.PURGE.o', { filter: 'o.b', keep: 1 });
  for (const name of ['m', 's', 'far'])
    await v.api(`STREAM.INFO.${name}`, { subjects_filter: '>' });
  await v.api('STREAM.LIST', { offset: 0 });
  await v.stream('s', {}, 'UPDATE');
  await v.api('STREAM.DELETE.m');
}

async function consumers(v: Visitor): Promise<void> {
  const { client, cluster } = v;
  const groups = { priority_groups: ['g'], priority_policy: 'pinned_client' };
  await v.consumer('o', 'pull', {
    ...groups,
    backoff: [1e9],
    max_deliver: 3,
    metadata: { a: 'b' },
  });
  await v.consumer('o', 'one', { num_replicas: 1, deliver_subject: 'pushed', ack_policy: 'all' });
  await v.consumer('i', 'all', {
    deliver_subject: 'pushed',
    ack_policy: 'all',
    sample_freq: '100',
  });
  for (let i = 0; i < 5; i++) await v.ask('i', 'x');
  await v.consumer('o', 'push', {
    deliver_subject: 'pushed',
    flow_control: true,
    idle_heartbeat: 1e9,
  });
  await v.consumer('o', 'brief', { inactive_threshold: 1e9 });
  const verbs = ['+ACK', '-NAK {"delay":1000}', '+NXT {"batch":1}', '+TERM why', '+WPI'];
  let count = 0;
  client.subscribe(
    'pushed',
    ({ reply }) => reply && client.publish(reply, verbs[count++ % verbs.length], {}, 'r'),
  );
  const next = { batch: 2, expires: 1e8, group: 'g', max_bytes: 1000, idle_heartbeat: 5e7 };
  for (let i = 0; i < 3; i++) await v.api('CONSUMER.MSG.NEXT.o.pull', next);
  await v.api('CONSUMER.RESET.o.pull', { seq: 1 });
  await v.api('CONSUMER.UNPIN.o.pull', { group: 'g' });
  await v.api('CONSUMER.PAUSE.o.pull', { pause_until: '2026-01-01T00:00:00Z' });
  await v.api('CONSUMER.LIST.o');
  await cluster.sleep(2000);
}

async function backups(v: Visitor): Promise<void> {
  const chunks: Buffer[] = [];
  v.client.subscribe('backup', ({ reply, payload }) => {
    chunks.push(payload);
    if (reply !== '') v.client.publish(reply);
  });
  const { config, state } = await v.api('STREAM.SNAPSHOT.o', { deliver_subject: 'backup' });
  await v.cluster.sleep(3000);
  await v.api('STREAM.DELETE.o');
  const { deliver_subject: to } = await v.api('STREAM.RESTORE.o', { config, state });
  for (const chunk of typeof to === 'string' ? chunks.slice(0, 20) : []) await v.ask(to, chunk);
}

async function operations(v: Visitor, answers: string[]): Promise<void> {
  const { cluster } = v;
  const other = new Visitor(cluster, answers, 'B', cluster.running.at(-1));
  v.client.subscribe('work', ({ reply }) => reply && v.client.publish(reply, 'done'));
  other.client.collect('traced');
  await cluster.sleep(100);
  for (let i = 0; i < 4; i++) await other.ask('work', 'x', { 'Nats-Trace-Dest': 'traced' });
  await other.ask('other.STREAM.INFO.o');
  await other.ask('$SYS.REQ.USER.INFO');
  await other.ask('$SYS.REQ.ACCOUNT.PING.CONNZ', { subscriptions: true, limit: 1 });
  const system = new Visitor(cluster, answers, 'SYS');
  await system.ask('$SYS.REQ.SERVER.PING.JSZ', { accounts: true, streams: true, tags: ['a'] });
  await system.ask('$SYS.REQ.ACCOUNT.A.INFO');
  await system.ask('$SYS.DEBUG.SUBSCRIBERS', 'work');
  if (v.replicas === 1) return;
  await findingsOf(cluster, cluster.node('n1'));
  for (const num_replicas of [1, 3]) {
    await v.stream('i', { retention: 'interest', num_replicas }, 'UPDATE');
    await cluster.sleep(4000);
  }
  await v.api('STREAM.LEADER.STEPDOWN.i', { placement: { preferred: 'n2' } });
  await system.api('META.LEADER.STEPDOWN', { placement: { cluster: 'C' } });
  await system.api('ACCOUNT.STREAM.MOVE.A.n', { server: 'n1', cluster: 'C', tags: [] });
  await v.stream('huge', { max_bytes: 1e18 });
  await cluster.node('n3').stop();
  await cluster.sleep(3000);
  await cluster.node('n3').wipe();
  await cluster.node('n3').start();
  await cluster.sleep(16_000);
}

/** It confirms whatever it gets. */
function device(cluster: SimJsCluster, { address }: SimJsNode, ...packets: Packet[]): Wire {
  const send = (packet: Packet) => wire.write(generate(packet, { protocolVersion: 5 }));
  let unread: Buffer = Buffer.alloc(0);
  const onBytes = (bytes: Buffer): void => {
    unread = Buffer.concat([unread, bytes]);
    for (let one = firstPacket(unread); one; one = firstPacket(unread)) {
      unread = unread.subarray(one.length);
      const { cmd, qos, messageId } = decodePacket(one, 5);
      const acks = {
        publish: [undefined, 'puback', 'pubrec'][qos],
        pubrec: 'pubrel',
        pubrel: 'pubcomp',
      };
      const ack = acks[cmd as keyof typeof acks];
      if (ack !== undefined) send({ cmd: ack, messageId } as Packet);
    }
  };
  const wire = simWire(
    cluster.platform.network,
    '10.0.1.1',
    { address, port: 1883 },
    { onBytes, onClose() {} },
  );
  for (const packet of packets) send(packet);
  return wire;
}

async function devices(cluster: SimJsCluster): Promise<void> {
  const properties = { responseTopic: 'r', messageExpiryInterval: 99, userProperties: { a: 'b' } };
  const will = {
    topic: 't/will',
    payload: 'x',
    qos: 1,
    properties: { ...properties, willDelayInterval: 1 },
  } as const;
  const hello = { cmd: 'connect', protocolVersion: 5, clientId: 'd', clean: false, will } as const;
  const subscriptions = [
    { topic: 't/#', qos: 2, rap: true },
    { topic: '$share/g/t/a', qos: 1 },
  ] as const;
  const publish = {
    cmd: 'publish',
    topic: 't/a',
    payload: 'x',
    dup: false,
    retain: true,
    properties,
  } as const;
  for (let i = 0; i < 6; i++) {
    const wire = device(
      cluster,
      cluster.running[i % cluster.running.length]!,
      { ...hello, properties: { sessionExpiryInterval: 60 } },
      { cmd: 'subscribe', messageId: 1, subscriptions: [...subscriptions] },
      { ...publish, messageId: 2, qos: 1 },
      { ...publish, messageId: 3, qos: 2 },
      { ...publish, topic: 't/b', qos: 0, payload: i % 2 ? '' : 'x' },
    );
    await cluster.sleep(2000);
    if (i % 3 > 0) wire.close();
    await cluster.sleep(1500);
  }
}

async function jetStream(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const visitor = new Visitor(cluster, answers);
  await streams(visitor);
  await consumers(visitor);
  await backups(visitor);
  await devices(cluster);
  await operations(visitor, answers);
}

/** A restore gets as far as its consumers only if nothing before was forged. */
async function restores(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const visitor = new Visitor(cluster, answers);
  await visitor.stream('o', origin);
  await visitor.ask('o.a', 'x');
  for (const name of ['a', 'b', 'c', 'd']) await visitor.consumer('o', name);
  await backups(visitor);
}

/** Order per key, dead letters, strong reads, and the requests for what is declared. */
async function features(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const v = new Visitor(cluster, answers);
  const node = cluster.node('n1');
  const declared = `{ streams: [{ name: d, replicas: ${v.replicas}, max_age: "1h", metadata { a: b }, consumers: [{ name: c, backoff: ["1s"] }] }] }`;
  node.config = node.config.replace('A { jetstream: enabled', `A { jetstream ${declared}`);
  await node.reload();
  const letters = await v.stream('letters', { subjects: ['_DLQ.>'], max_msg_size: 600 });
  await v.stream('k', {
    subjects: ['k.*'],
    allow_direct: true,
    metadata: { 'tnatsd.read_consistency': 'strong' },
  });
  const metadata = { 'tnatsd.order': 'header:Key', 'tnatsd.dead_letter': 'all' };
  const consumer = await v.consumer('k', 'c', {
    deliver_subject: 'keyed',
    max_deliver: 2,
    ack_wait: 1e9,
    metadata,
  });
  // Dead letters cross a route only if their stream has another leader than the consumer.
  if (v.replicas > 1 && letters.cluster?.leader === consumer.cluster?.leader) {
    await v.api('STREAM.LEADER.STEPDOWN.letters');
  }
  const verbs = ['+TERM why', '-NAK', '-NAK {"delay":1000}', '+ACK', '+WPI'];
  let count = 0;
  v.client.subscribe(
    'keyed',
    ({ reply }) => reply && v.client.publish(reply, verbs[count++ % verbs.length], {}, 'r'),
  );
  for (let i = 0; i < 12; i++) {
    await v.ask('k.a', 'x'.repeat(40 * i), { Key: i % 3 });
    await v.ask('k.a', '', { 'Nats-Expected-Last-Subject-Sequence': 0 });
    await v.api('DIRECT.GET.k', { last_by_subj: 'k.a' });
  }
  await node.reload();
  await cluster.sleep(3000);
}

/** Each reads one answer only: it takes many. */
async function origins(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const v = new Visitor(cluster, answers);
  let sequence = 0;
  const leaf = rawLeafAt(cluster, cluster.node('n1'));
  leaf.subscribe('far.>', ({ subject, reply, payload }) => {
    const { config = { name: 'own', ack_policy: 'flow_control', deliver_subject: 'own' } } =
      JSON.parse(`${payload}` || '{}');
    const error = {
      code: 400,
      err_code: [10_225, 10_185, 10_014][++sequence % 3],
      description: 'no',
    };
    const info = {
      name: config.name,
      config,
      delivered: { consumer_seq: 0, stream_seq: sequence },
    };
    const answer =
      sequence % 4 === 0 ? { error } : subject.includes('DELETE') ? { success: true } : info;
    leaf.publish(reply, answer, { header: 'NATS/1.0\r\nNats-Stream-Identity: abcdefgh\r\n\r\n' });
    const ack = `$JS.ACK.o.${config.name}.1.${sequence + 1}.1.1767225600000000000.0`;
    cluster.time.after(50, () => {
      const to = config.deliver_subject ?? 'nobody';
      const header = 'NATS/1.0\r\nNats-TTL: 1s\r\nNats-Stream-Source: a 1 > > a\r\n\r\n';
      leaf.publish(to, 'x', { header, reply: ack });
      const beat =
        'NATS/1.0 100 Idle Heartbeat\r\nNats-Last-Consumer: 1\r\nNats-Consumer-Stalled: $JS.FC.a\r\n\r\n';
      leaf.publish(to, '', { header: beat });
    });
  });
  const far = { name: 'o', external: { api: 'far' } };
  const own = { ...far, consumer: { name: 'own', deliver_subject: 'own' } };
  const kinds = [
    { mirror: far },
    { sources: [far] },
    { mirror: own },
    { sources: [far], max_age: 1e9 },
  ];
  for (let i = 0; i < 40; i++)
    await v.stream(`s${i}`, { storage: i % 3 ? 'memory' : 'file', ...kinds[i % kinds.length] });
  for (let i = 0; i < 8; i++) {
    await cluster.sleep(12_000);
    await v.api('STREAM.LIST');
  }
  for (let i = 0; i < 40; i++) await v.api(`STREAM.DELETE.s${i}`);
}

// ---- logins ----

function jwtOf(subject: string, signer: string, nats: object, more: object = {}): string {
  const claims = { jti: 'x', iat: 1_700_000_000, iss: publicKeyOf(signer), sub: subject, ...more };
  return signedJwt(JSON.stringify({ ...claims, nats: { ...nats, version: 2 } }), signer);
}

const userClaims = {
  type: 'user',
  subs: -1,
  data: -1,
  payload: -1,
  tags: ['a'],
  src: ['0.0.0.0/0'],
  pub: { allow: ['a.>'], deny: ['a.b'] },
  sub: { allow: ['a q'] },
  resp: { max: 1, ttl: 1e9 },
  times: [{ start: '00:00:00', end: '23:59:59' }],
  times_location: 'UTC',
  allowed_connection_types: ['STANDARD'],
  bearer_token: true,
};

async function knock(
  cluster: SimJsCluster,
  login: object,
  node = cluster.running[0]!,
): Promise<void> {
  const wire = node.dial({ onBytes() {}, onClose() {} });
  wire.write(Buffer.from(`CONNECT ${JSON.stringify(login)}\r\nSUB a q 1\r\nPUB a.a 0\r\n\r\n`));
  await cluster.sleep(300);
  wire.close();
}

async function callouts(cluster: SimJsCluster): Promise<void> {
  const service = cluster.client();
  service.subscribe('$SYS.REQ.USER.AUTH', ({ reply, payload }) => {
    const { iss, nats } = JSON.parse(
      Buffer.from(`${payload}`.split('.')[1]!, 'base64url').toString(),
    );
    const jwt = jwtOf(nats.user_nkey, 'account-issuer', userClaims, {
      aud: 'B',
      name: 'u',
      exp: 2e9,
    });
    const answer = { type: 'authorization_response', jwt };
    service.publish(reply, jwtOf(nats.user_nkey, 'account-issuer', answer, { aud: iss }));
  });
  await service.flush();
  for (let i = 0; i < 60; i++) await knock(cluster, { user: 'somebody' });
}

const accountKey = publicKeyOf('account-a');
const systemKey = publicKeyOf('account-sys');
const unlimited = {
  subs: -1,
  data: -1,
  payload: -1,
  imports: -1,
  exports: -1,
  conn: -1,
  leaf: -1,
  wildcards: true,
};

function accountJwt(key: string, iat: number): string {
  const nats = {
    type: 'account',
    limits: {
      ...unlimited,
      tiered_limits: { R1: { disk_storage: 1e6, streams: -1, consumer: -1 } },
    },
    exports: [
      {
        subject: 'e.*',
        type: 'service',
        response_type: 'Stream',
        account_token_position: 2,
        service_latency: { sampling: 100, results: 'm' },
      },
    ],
    imports: [
      {
        subject: '$SYS.REQ.ACCOUNT.*.x',
        local_subject: 'i.$1',
        account: systemKey,
        type: 'stream',
      },
    ],
    mappings: { from: [{ subject: 'to', weight: 50, cluster: 'C' }] },
    signing_keys: [
      {
        kind: 'user_scope',
        key: publicKeyOf('account-issuer'),
        template: { pub: { allow: ['{{name()}}'] } },
      },
    ],
    revocations: { [publicKeyOf('user-gone')]: 1 },
    default_permissions: { pub: { deny: ['x'] } },
    trace: { dest: 'traced', sampling: 50 },
  };
  return jwtOf(key, 'operator-o', nats, { name: 'a', iat, jti: `${iat}` });
}

async function startOperated(seed: number): Promise<SimJsCluster> {
  const operator = jwtOf(publicKeyOf('operator-o'), 'operator-o', {
    type: 'operator',
    system_account: systemKey,
  });
  const system = jwtOf(systemKey, 'operator-o', { type: 'account', limits: unlimited });
  const resolvers = [
    'type: full, interval: 1s, allow_delete: true',
    'type: full, interval: 1s',
    'type: cache, ttl: 1s',
  ];
  const cluster = new SimJsCluster({
    seed,
    accounts: `operator: ${operator}\nresolver_preload { ${systemKey}: ${system} }`,
    own: (index) => `resolver { dir: "/jwt", ${resolvers[index]} }`,
  });
  await cluster.startAll();
  await cluster.sleep(3000);
  return cluster;
}

async function resolvers(cluster: SimJsCluster): Promise<void> {
  const admin = cluster.running[0]!.dial({ onBytes() {}, onClose() {} });
  const login = (account: string) => ({
    jwt: jwtOf(publicKeyOf('user-u'), account, {
      ...userClaims,
      pub: {},
      sub: {},
      resp: undefined,
    }),
  });
  const publish = (subject: string, text: string) =>
    admin.write(Buffer.from(`PUB ${subject} r ${text.length}\r\n${text}\r\n`));
  admin.write(Buffer.from(`CONNECT ${JSON.stringify(login('account-sys'))}\r\n`));
  for (let i = 0; i < 12; i++) {
    const subject =
      i % 2 ? '$SYS.REQ.CLAIMS.UPDATE' : `$SYS.REQ.ACCOUNT.${accountKey}.CLAIMS.UPDATE`;
    publish(subject, accountJwt(accountKey, 1_700_000_000 + i));
    await cluster.sleep(1200);
    for (const node of cluster.running) await knock(cluster, login('account-a'), node);
    if (i % 4 < 3) continue;
    const self = publicKeyOf('operator-o');
    publish('$SYS.REQ.CLAIMS.DELETE', jwtOf(self, 'operator-o', { accounts: [accountKey] }));
    await cluster.sleep(1200);
  }
}

/** A restart makes the balancer transfer leaders, and a drain makes it plan. */
async function balance(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const visitor = new Visitor(cluster, answers);
  for (const name of ['S', 'T', 'U', 'V']) await visitor.stream(name);
  const n3 = cluster.node('n3');
  await n3.stop();
  await n3.start();
  await setOption(cluster.nodes, 'drain', 'n2');
  await cluster.sleep(80_000);
  answers.push(JSON.stringify(await findingsOf(cluster, n3)));
}

/** A server with single consumers stops, and the only holder of a moving memory stream restarts. */
async function moves(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const client = cluster.client();
  await client.tryApi('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  for (let i = 0; i < 12; i++)
    await client.tryApi('CONSUMER.CREATE.S', {
      stream_name: 'S',
      config: { ack_policy: 'explicit', inactive_threshold: 300e9 },
    });
  const config = { name: 'M', storage: 'memory' };
  const node = cluster.node((await client.api('STREAM.CREATE.M', config)).cluster.leader);
  await client.tryApi('STREAM.UPDATE.M', { ...config, num_replicas: 3 });
  await node.kill();
  await node.start();
  await cluster.sleep(15_000);
  node.program!.lameDuck();
  await cluster.sleep(500);
  await node.stop();
  await node.start();
  await cluster.sleep(10_000);
  answers.push(JSON.stringify(await findingsOf(cluster, node)));
}

/** A server loses its disk. The loss of its stream is accepted, and the findings are dismissed. */
async function losses(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const before = new Visitor(cluster, answers);
  const node = cluster.node((await before.stream('o', { num_replicas: 1 })).cluster.leader);
  for (const name of ['a', 'b', 'c']) await before.stream(name);
  await cluster.sleep(3000);
  await node.wipe();
  await node.start();
  await cluster.sleep(15_000);
  answers.push(JSON.stringify(await findingsOf(cluster, node)));
  const accept = { tnatsd_recovery: { action: 'accept', server: node.name } };
  await new Visitor(cluster, answers).api('STREAM.RESTORE.o', accept);
  const admin = new Visitor(cluster, answers, 'SYS');
  for (let i = 0; i < 4; i++) await admin.ask(dismissLossesSubject, {});
}

const callout = `accounts { A { users: [{ user: a, password: a }] }, B {} }
authorization { auth_callout { issuer: ${publicKeyOf('account-issuer')}, account: A, auth_users: [a] } }`;

const restricted = accounts.replace(
  '{ user: a, password: a }',
  `$&, { user: r, password: r, permissions: {
    streams: { o: { read: "o.>" } }, subscribe: { allow: "_INBOX.>", deny: "o.b" } } }`,
);

/** The server asks about streams and consumers, and reviews responses. */
async function rights(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const admin = new Visitor(cluster, answers);
  await admin.stream('n');
  await admin.stream('o', { ...origin, sources: [{ name: 'n' }] });
  await admin.ask('o.a', 'x');
  const v = new Visitor(cluster, answers, 'R');
  for (const name of ['c', 'd', 'e']) {
    await v.consumer('o', name, { filter_subject: 'o.a' });
    await v.consumer('o', 'all', { filter_subject: 'o.>' });
    await v.api(`CONSUMER.MSG.NEXT.o.${name}`, { no_wait: true });
    for (const get of ['DIRECT.GET.o', 'STREAM.MSG.GET.o']) await v.api(get, { seq: 1 });
    // A replica on this server checks only the usual body itself.
    await v.api('DIRECT.GET.o', { no_hdr: false, seq: 1 });
    await v.api('STREAM.INFO.o', { subjects_filter: '>' });
    for (const list of ['STREAM.NAMES', 'STREAM.LIST', 'CONSUMER.NAMES.o']) await v.api(list);
  }
}

const alone = (config: string) => (seed: number) => SimJsCluster.alone({ seed, accounts: config });
const three = (seed: number) => SimJsCluster.start({ seed, accounts });

async function startOffloading(seed: number): Promise<SimJsCluster> {
  const jetstream = 'max_file_store: 1MB\nmax_buffered_msgs: 64';
  let started!: OffloadCluster;
  await OffloadCluster.play(async (cluster) => void (started = cluster), { seed, jetstream });
  return started;
}

/** One replica reads through the others, followers report their disks, and a burst makes the leader ask for a pause. */
async function offloading(cluster: SimJsCluster): Promise<void> {
  const leader = await cluster.leaderOf('S');
  (cluster as OffloadCluster).bucket.services.set(leader, down);
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 50 };
  const client = cluster.client(cluster.others(leader)[0]);
  for (const seq of [1, 15, 30]) {
    for (let i = 0; i < 48; i++) client.publish('s.1', 'x');
    await client.tryApi('STREAM.MSG.GET.S', { seq }, briefly);
    await cluster.sleep(300);
  }
}

async function startBelowHub(seed: number): Promise<SimJsCluster> {
  const cluster = new SimJsCluster({ seed });
  await formWithHub(cluster, { servers: 2, domain: 'edge' });
  return cluster;
}

async function handoversBelowHub(cluster: SimJsCluster): Promise<void> {
  const [admin, atHub] = [cluster.client(), cluster.client(cluster.nodes.at(-1))];
  await admin.tryApi('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  for (let round = 0; round < 6; round++) {
    admin.publish('$JS.API.STREAM.LEADER.STEPDOWN.S', '', {}, 'ignored');
    for (let i = 0; i < 10; i++) {
      atHub.publish('S', 'x');
      await cluster.sleep(2);
    }
    await cluster.sleep(1500);
  }
}

/** A watch runs without an assignment, and its stream changes leaders while another server is frozen. */
async function watchers(cluster: SimJsCluster, answers: string[]): Promise<void> {
  const [frozen, node] = [cluster.node('n2'), cluster.node('n1')];
  const v = new Visitor(cluster, answers, 'A', node);
  await v.stream('o', origin);
  await v.api('STREAM.LEADER.STEPDOWN.o', { placement: { preferred: 'n3' } });
  await cluster.sleep(1000);
  v.client.collect('_INBOX.watch');
  const config = {
    ack_policy: 'none',
    deliver_subject: '_INBOX.watch',
    num_replicas: 1,
    mem_storage: true,
    flow_control: true,
    idle_heartbeat: 5e9,
    max_deliver: 1,
  };
  await v.api('CONSUMER.CREATE.o', { stream_name: 'o', config });
  await v.ask('o.a', 'x');
  frozen.pause();
  await cluster.sleep(2000);
  await v.api('STREAM.LEADER.STEPDOWN.o', { placement: { preferred: 'n1' } });
  await cluster.sleep(3000);
  frozen.resume();
  await cluster.sleep(3000);
}

export const tours = {
  server: { accounts: ['A', 'SYS'], oneIn: 3, start: alone(accounts), play: jetStream },
  cluster: { accounts: ['A', 'SYS'], oneIn: 3, start: three, play: jetStream },
  raft: { accounts: ['SYS'], oneIn: 1, start: three, play: jetStream },
  restores: { accounts: [], oneIn: 1, only: /\.ASSIGNMENT\./, start: three, play: restores },
  balance: {
    accounts: ['SYS'],
    oneIn: 1,
    only: /^\$JSC\.(R|TNATSD\.L[EO]AD)\./,
    start: three,
    play: balance,
  },
  moves: {
    accounts: ['SYS'],
    oneIn: 1,
    only: /^\$JSC\.TNATSD\.(LEAVE|RESTART)/,
    start: three,
    play: moves,
  },
  losses: {
    accounts: ['SYS'],
    oneIn: 1,
    only: /^\$JSC\.R\.|\.TNATSD\.(PROGRESS|CREATION|DISMISS)/,
    start: three,
    play: losses,
  },
  offloading: {
    accounts: ['SYS'],
    oneIn: 1,
    only: /^\$JSC\.TNATSD\.(OFFLOAD|HOLD)/,
    start: startOffloading,
    play: offloading,
  },
  hub: {
    accounts: [],
    oneIn: 1,
    only: /^\$JSC\.TNATSD\.LEAFHOLD/,
    start: startBelowHub,
    play: handoversBelowHub,
  },
  watchers: { accounts: ['A', 'SYS'], oneIn: 3, start: three, play: watchers },
  origins: { accounts: [], oneIn: 1, start: alone(`${accounts}\n${leafListener}`), play: origins },
  features: { accounts: ['A'], oneIn: 2, start: alone(accounts), play: features },
  replicatedFeatures: { accounts: ['A'], oneIn: 3, start: three, play: features },
  callouts: { accounts: [], oneIn: 1, start: alone(callout), play: callouts },
  resolvers: { accounts: [], oneIn: 2, start: startOperated, play: resolvers },
  rights: {
    accounts: [],
    oneIn: 2,
    only: /^\$JSC\.R\.|^_INBOX\./,
    start: alone(restricted),
    play: rights,
  },
} satisfies Record<string, Tour>;
