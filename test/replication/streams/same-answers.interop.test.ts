/** Situations in which tnatsd must do what nats-server does. Each is played on both, with one expectation. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAccount, createUser, encodeAccount, encodeUser } from '@nats-io/jwt';
import { connect, headers, jwtAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import { accountJwt, type Keys, makeTrust } from '../../resolver/world.ts';
import type { Json } from '../harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';

import { placeStream } from '../links/hub-stories.ts';

import { addConsumer } from '../steps/meta-steps.ts';

const oneAccount = 'accounts { A { jetstream: enabled, users: [{ user: a, password: a }] } }';

type Kind = ProcessJsNode['kind'];

function onBoth(name: string, play: (t: TestContext, kind: Kind) => Promise<void>): void {
  for (const kind of ['nats-server', 'tnatsd'] as const)
    test(`${name} (${kind})`, (t) => play(t, kind));
}

async function single(t: TestContext, kind: Kind, config: (folder: string) => string) {
  const cluster = await ProcessJsCluster.prepare(t, [kind]);
  const node = cluster.nodes[0]!;
  node.config = config(node.storeDir);
  await node.start();
  return { cluster, node };
}

const withJetStream = (folder: string): string =>
  `jetstream { store_dir: ${JSON.stringify(folder)} }`;

async function logIn(
  t: TestContext,
  { url }: ProcessJsNode,
  account: Keys,
): Promise<NatsConnection> {
  const user = createUser();
  const authenticator = jwtAuthenticator(await encodeUser('u', user, account), user.getSeed());
  const nc = await connect({ servers: url, authenticator, reconnect: false });
  t.after(() => nc.close());
  return nc;
}

async function ask(nc: NatsConnection, subject: string, body: object | string): Promise<Json> {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return (await nc.request(subject, text, { timeout: 5000 })).json();
}

onBoth(
  'a system user pushes the JWT of its own account to a resolver that lacks it',
  async (t, kind) => {
    const { operatorJwt, system, systemJwt, signing } = await makeTrust();
    const { node } = await single(
      t,
      kind,
      (folder) =>
        `operator: ${operatorJwt}\nresolver { type: full, dir: ${JSON.stringify(folder)} }`,
    );
    const other = createAccount();
    await assert.rejects(logIn(t, node, other), /Authorization Violation/);
    const nc = await logIn(t, node, system);
    for (const jwt of [systemJwt, await accountJwt(other, signing)]) {
      assert.equal((await ask(nc, '$SYS.REQ.CLAIMS.UPDATE', jwt)).data?.message, 'jwt updated');
    }
    await logIn(t, node, other);
    const again = await logIn(t, node, system);
    assert.ok((await ask(again, '$SYS.REQ.SERVER.PING', '')).statsz);
  },
);

onBoth('a limit of consumers counts those of its tier', async (t, kind) => {
  const { operatorJwt, system, systemJwt, signing } = await makeTrust();
  const account = createAccount();
  const tier = (consumer: number) => ({ mem_storage: -1, disk_storage: -1, streams: -1, consumer });
  const limits = {
    subs: -1,
    conn: -1,
    payload: -1,
    data: -1,
    tiered_limits: { R1: tier(1), R3: tier(2) },
  };
  const jwt = await encodeAccount('A', account, { limits } as Json, { signer: signing });
  const accounts = `operator: ${operatorJwt}\nresolver: MEMORY\nresolver_preload { ${system.getPublicKey()}: ${systemJwt}, ${account.getPublicKey()}: ${jwt} }`;
  const cluster = await ProcessJsCluster.prepare(t, [kind, kind, kind], { accounts });
  await cluster.startAll();
  const nc = await logIn(t, cluster.nodes[0]!, account);
  const create = () => ask(nc, '$JS.API.STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  await cluster.until('a stream', async () => (await create().catch(() => undefined))?.config);
  const codes: unknown[] = [];
  for (const [index, num_replicas] of [3, 1, 1, 0, 3].entries()) {
    const config = { durable_name: `C${index}`, ack_policy: 'explicit', num_replicas };
    const { error } = await ask(nc, `$JS.API.CONSUMER.CREATE.S.C${index}`, {
      stream_name: 'S',
      config,
    });
    codes.push(error?.err_code);
  }
  assert.deepEqual(codes, [undefined, undefined, 10026, undefined, 10026]);
});

onBoth(
  "a push consumer's messages keep their subject through an import that renames",
  async (t, kind) => {
    const accounts = `accounts {
    A { jetstream: enabled, users: [{ user: a, password: a }], exports: [{ stream: "p.*" }, { stream: q }] }
    B { users: [{ user: b, password: b }], imports: [{ stream: { account: A, subject: "p.*" }, to: "d.*" }, { stream: { account: A, subject: q }, to: e }] }
    SYS { users: [{ user: sys, password: sys }] }
  }
  system_account: SYS`;
    const cluster = await ProcessJsCluster.start(t, [kind, kind], { accounts });
    const owner = await cluster.connect();
    const info = await owner.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
    // nats-server may respond before the other server knows the stream's subjects.
    await cluster.client(cluster.node(info.cluster.leader)).store('s.one', 'x');
    const seen: string[] = [];
    for (const node of cluster.nodes) {
      const nc = await connect({ servers: node.url, user: 'b', pass: 'b', reconnect: false });
      t.after(() => nc.close());
      for (const [listened, deliver_subject] of [
        ['d.y', 'p.y'],
        ['e', 'q'],
      ] as const) {
        for (const queue of [undefined, 'g']) {
          const before = seen.length;
          const sub = nc.subscribe(listened, {
            ...(queue && { queue }),
            callback: (_error, { subject }) => void seen.push(subject),
          });
          await nc.flush();
          const config = { name: 'C', deliver_subject, deliver_group: queue, ack_policy: 'none' };
          await owner.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
          await cluster.until(`a message on ${listened}`, () => seen.length > before, 10_000);
          await owner.api('CONSUMER.DELETE.S.C');
          await sub.drain();
        }
      }
    }
    assert.deepEqual(seen, Array(8).fill('s.one'));
  },
);

onBoth('a schedule for the beginning of 1970, or before, is due at once', async (t, kind) => {
  const { cluster } = await single(t, kind, withJetStream);
  const nc = await connect({ servers: cluster.nodes[0]!.url, reconnect: false });
  t.after(() => nc.close());
  for (const storage of ['file', 'memory']) {
    await ask(nc, `$JS.API.STREAM.CREATE.${storage}`, {
      name: storage,
      subjects: [`${storage}.>`],
      storage,
      allow_msg_schedules: true,
    });
    for (const [index, time] of ['1970-01-01T00:00:00Z', '1969-07-20T20:17:00Z'].entries()) {
      const target = `${storage}.due.${index}`;
      const set = headers();
      set.set('Nats-Schedule', `@at ${time}`);
      set.set('Nats-Schedule-Target', target);
      await nc.request(`${storage}.plan.${index}`, 'x', { headers: set, timeout: 5000 });
      const get = () => ask(nc, `$JS.API.STREAM.MSG.GET.${storage}`, { last_by_subj: target });
      await cluster.until(`${time} in ${storage}`, async () => (await get()).message, 10_000);
    }
  }
});

onBoth('a removal that is repeated while the first has no quorum is told so', async (t, kind) => {
  const cluster = await ProcessJsCluster.start(t, [kind, kind, kind]);
  const leader = await cluster.metaLeader();
  const system = await cluster.connect(leader, 'SYS');
  const [one, other] = cluster.others(leader);
  other!.pause();
  one!.pause();
  const remove = () => system.tryApi('SERVER.REMOVE', { peer: one!.name }, { timeoutMs: 500 });
  assert.equal(await remove(), undefined);
  assert.equal((await remove())?.error?.err_code, 10202);
});

onBoth(
  "an account's JWT limits JetStream, takes it away and gives it back, and its streams can be purged",
  async (t, kind) => {
    const { operatorJwt, system, systemJwt, signing } = await makeTrust();
    const { cluster, node } = await single(
      t,
      kind,
      (
        folder,
      ) => `${withJetStream(folder)}\noperator: ${operatorJwt}\nresolver { type: full, dir: ${JSON.stringify(`${folder}/jwt`)} }
      resolver_preload { ${system.getPublicKey()}: ${systemJwt} }`,
    );
    const account = createAccount();
    const admin = await logIn(t, node, system);
    const push = async (more: object): Promise<void> => {
      // Of two JWTs the resolver keeps the one that was issued later, by seconds.
      await cluster.sleep(1100);
      const limits = { subs: -1, conn: -1, payload: -1, data: -1, ...more };
      const jwt = await encodeAccount('A', account, { limits } as Json, { signer: signing });
      assert.equal((await ask(admin, '$SYS.REQ.CLAIMS.UPDATE', jwt)).data?.message, 'jwt updated');
    };
    const small = { disk_storage: 4096, mem_storage: 0, streams: 1, consumer: 1 };
    await push(small);
    const nc = await logIn(t, node, account);
    const codeOf = async (subject: string, body: object = {}) =>
      (await ask(nc, subject, body)).error?.err_code ?? 0;
    const create = (name: string, config = {}) =>
      codeOf(`$JS.API.STREAM.CREATE.${name}`, { name, ...config });
    const messages = async () => (await ask(nc, '$JS.API.STREAM.INFO.S', '')).state?.messages;
    assert.deepEqual(
      [
        await create('S', { max_bytes: 5000 }),
        await create('S', { storage: 'memory', max_bytes: 1 }),
        await create('S'),
        await create('T'),
      ],
      [10_047, 10_028, 0, 10_027],
    );
    assert.deepEqual(
      [await codeOf('S'), await codeOf('S', { large: 'x'.repeat(5000) })],
      [0, 10_002],
    );

    await push({});
    await cluster.until('its end', async () => (await codeOf('$JS.API.INFO')) === 10_039);
    await push({ tiered_limits: { R1: { ...small, streams: 2 } } });
    await cluster.until('its stream', async () => (await messages()) === 1);
    assert.deepEqual([await create('T'), await create('U')], [0, 10_027]);
    assert.equal((await ask(nc, '$JS.API.INFO', '')).tiers.R1.streams, 2);

    assert.ok((await ask(admin, `$JS.API.ACCOUNT.PURGE.${account.getPublicKey()}`, '')).initiated);
    await cluster.until('the purge', async () => (await messages()) === undefined);
    assert.deepEqual([await create('S'), await messages()], [0, 0]);
  },
);

onBoth(
  'a single server takes the request to restore three replicas, and refuses the backup',
  async (t, kind) => {
    const { node } = await single(t, kind, withJetStream);
    const nc = await connect({ servers: node.url });
    t.after(() => nc.close());
    await ask(nc, '$JS.API.STREAM.CREATE.S', { name: 'S' });
    const parts = nc.subscribe('parts');
    const { config, state } = await ask(nc, '$JS.API.STREAM.SNAPSHOT.S', {
      deliver_subject: 'parts',
    });
    const chunks: Uint8Array[] = [];
    for await (const part of parts) {
      chunks.push(part.data);
      if (part.data.length === 0) break;
      part.respond();
    }
    await ask(nc, '$JS.API.STREAM.DELETE.S', '');
    const request = { config: { ...config, num_replicas: 3 }, state };
    const { deliver_subject } = await ask(nc, '$JS.API.STREAM.RESTORE.S', request);
    let answer = '';
    for (const chunk of chunks) answer ||= (await nc.request(deliver_subject, chunk)).string();
    assert.deepEqual(JSON.parse(answer).error, {
      code: 500,
      err_code: 10_062,
      description:
        'restore failed: error adding stream: replicas > 1 not supported in non-clustered mode (10074)',
    });
  },
);

onBoth('a reservation beyond 2^63 takes all of the largest limit', async (t, kind) => {
  const most = 2n ** 63n - 1n;
  const cluster = await ProcessJsCluster.prepare(t, [kind, kind, kind], {
    jetstream: `max_file_store: ${most}`,
  });
  for (const node of cluster.nodes)
    node.config = node.config.replace(
      'A { jetstream: enabled',
      `A { jetstream { max_file: ${most} }`,
    );
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.ready();
  const client = cluster.client();
  await placeStream(cluster, client, 'S', { num_replicas: 3, max_bytes: 4e18 });
  const { error } = await client.tryApi('STREAM.CREATE.T', {
    name: 'T',
    num_replicas: 3,
    max_bytes: 1,
  });
  assert.equal(error.err_code, 10_047);
});

onBoth('after a reset, last_per_subject passes over what was replaced since', async (t, kind) => {
  const { cluster } = await single(t, kind, (folder) => `${withJetStream(folder)}\n${oneAccount}`);
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['a', 'b'] });
  for (const subject of 'abab') await client.store(subject);
  await addConsumer(client, 'S', 'C', { deliver_policy: 'last_per_subject', filter_subject: '*' });
  await client.fetch('S', 'C');
  await client.store('a');
  await client.api('CONSUMER.RESET.S.C');
  const sequences = (await client.fetch('S', 'C', 5, 500)).map(({ reply }) => reply.split('.')[5]);
  assert.deepEqual(sequences, ['4', '5']);
});

onBoth('an account does not go back to an older JWT', async (t, kind) => {
  const trust = await makeTrust();
  const { system, signing, operatorJwt, systemJwt } = trust;
  const account = createAccount();
  const [older, newer] = [
    await accountJwt(account, signing, 1),
    await sleep(1100).then(() => accountJwt(account, signing, 2)),
  ];
  const preload = `${system.getPublicKey()}: ${systemJwt}, ${account.getPublicKey()}: ${newer}`;
  const { node } = await single(
    t,
    kind,
    () => `operator: ${operatorJwt}\nresolver: MEMORY\nresolver_preload { ${preload} }`,
  );
  await logIn(t, node, account);
  const subject = `$SYS.REQ.ACCOUNT.${account.getPublicKey()}.CLAIMS.UPDATE`;
  const { error } = await ask(await logIn(t, node, system), subject, older);
  assert.match(error.description, /jwt is older than the stored jwt/);
});

onBoth('account info lists a tier without limits while something is in it', async (t, kind) => {
  const { operatorJwt, system, systemJwt, signing } = await makeTrust();
  const account = createAccount();
  const tier = { mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 };
  const withTiers = (tiered_limits: object): Promise<string> => {
    const limits = { subs: -1, conn: -1, payload: -1, data: -1, tiered_limits };
    return encodeAccount('A', account, { limits } as Json, { signer: signing });
  };
  const jwt = await withTiers({ R1: tier, R2: tier, R3: tier, R5: tier });
  const accounts = `operator: ${operatorJwt}\nresolver_preload { ${system.getPublicKey()}: ${systemJwt}, ${account.getPublicKey()}: ${jwt} }`;
  const cluster = await ProcessJsCluster.prepare(t, [kind, kind, kind], { accounts });
  for (const node of cluster.nodes)
    node.config += `resolver { type: full, dir: "${node.storeDir}/jwt" }`;
  await cluster.startAll();
  const nc = await logIn(t, cluster.nodes[0]!, account);
  const create = () => ask(nc, '$JS.API.STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  await cluster.until('a stream', async () => (await create().catch(() => undefined))?.config);
  const config = { durable_name: 'C', ack_policy: 'explicit', num_replicas: 1 };
  await ask(nc, '$JS.API.CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  await cluster.until('a message', () => ask(nc, 'S', 'x').catch(() => undefined));
  const info = (): Promise<Json> => ask(nc, '$JS.API.INFO', '');
  await cluster.until('the bytes of three replicas', async () => (await info()).storage === 96);
  // The new JWT must be a second younger.
  await cluster.sleep(1100);
  await ask(
    await logIn(t, cluster.nodes[0]!, system),
    '$SYS.REQ.CLAIMS.UPDATE',
    await withTiers({ R4: tier, R5: tier }),
  );
  await cluster.until('the new limits', async () => !(await info()).tiers.R3?.limits.max_storage);
  // The servers repeat their reports of usage within this time.
  await cluster.sleep(2500);
  const { tiers, storage } = await info();
  assert.deepEqual(Object.keys(tiers), ['R1', 'R3', 'R4', 'R5']);
  assert.deepEqual(
    [tiers.R1.consumers, tiers.R3.streams, tiers.R3.storage, storage],
    [1, 1, 96, 96],
  );
});
