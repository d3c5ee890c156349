/** Each finding in Chromium, against three servers: it is caused, seen with its cause, mended, and seen to go. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeAccount, encodeOperator, encodeUser } from '@nats-io/jwt';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { connect, jwtAuthenticator } from '@nats-io/transport-node';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { makeCertificate } from '../ocsp/authority.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { openTab } from './browser.ts';
import { isWell, on, open, overflow, pageOf, seesAll } from './watched-cluster.ts';

const dayMs = 86_400_000;

test('three servers of tnatsd', async (t) => {
  const { cluster, n1, n2, n3, a, b, tab, stream, consumer, work } = await open(t, [
    'tnatsd',
    'tnatsd',
    'tnatsd',
  ]);

  await t.test('consumers that make no progress, each for its reason', async () => {
    let isMended = false;
    const unlessMended = (reply: string) => () => (isMended ? '+ACK' : reply);
    await stream('ORDERS', on('n2'));
    await stream('JOBS', { num_replicas: 3 });
    await consumer('ORDERS', 'invoices');
    await consumer('ORDERS', 'shipping', { max_ack_pending: 2, ack_wait: 1e9 });
    await consumer('ORDERS', 'archive', { pause_until: new Date(Date.now() + 3.5 * 3_600_000) });
    await consumer('ORDERS', 'ledger', { metadata: { 'tnatsd.order': 'subject' }, ack_wait: 1e9 });
    await consumer('JOBS', 'mailer', { ack_wait: 1e9 });
    await stream('DEAD', { subjects: ['_DLQ.>'], max_bytes: 1, discard: 'new' });
    await consumer('JOBS', 'resize', { max_deliver: 1, metadata: { 'tnatsd.dead_letter': 'all' } });
    for (let i = 0; i < 5; i++) await a.store('ORDERS.eu');
    await a.store('JOBS.1');
    const worker = await cluster.connect(n3);
    work('ORDERS', 'shipping', unlessMended(''), worker);
    work('ORDERS', 'archive', () => '+ACK');
    work('ORDERS', 'ledger', unlessMended(''));
    work('JOBS', 'mailer', unlessMended(''));
    work('JOBS', 'resize', () => '+TERM');
    await seesAll(tab, [
      /A > ORDERS > invoices has 5 messages waiting, and no client is pulling\. Start its client/,
      /shipping has been at its max_ack_pending of 2 for \d+ seconds; the oldest of its unacknowledged messages is message 1, delivered \d+ times\. Make/,
      /archive is paused for another 3 hours, with 5 messages waiting\. Resume/,
      /ledger has 4 messages waiting for message 1, which has the same key and is not acknowledged/,
      /mailer delivers 1 message repeatedly; the oldest is message 1, delivered \d+ times/,
      /resize cannot store 1 dead letter, starting with message 1: .* Create the dead-letter stream/,
    ]);
    await tab.audit();
    await tab.picture('findings');

    await tab.press('Overview');
    await tab.sees(
      /Needs attention .* All 6 findings .* Streams 3 Consumers 6 .* shipping ORDERS A acks missing 3/,
    );
    await tab.audit();
    await tab.picture('overview-findings');
    await tab.press('Open the consumer', tab.page.locator('li', { hasText: 'shipping' }));
    await tab.sees(
      /max_ack_pending of 2 .* Max unacknowledged 2 .* Replicas n2 Progress Lag 3 Behind since .* Unacked 2 Oldest unacked message 1, delivered \d+ times .* Ack floor 0 .* Waiting pulls 1 .* Delivered\/s \d.* lag 3 unacked 2 Consuming clients .* c\d+ n3 127\.0\.0\.1:\d+/,
    );
    assert.doesNotMatch(await tab.text(), /resize/);
    await tab.audit();
    await tab.picture('consumer');
    const passedOn = await openTab(t, pageOf(n2), {
      viewport: { width: 375, height: 720 },
      colorScheme: 'dark',
    });
    await passedOn.go(new URL(tab.page.url()).hash.slice(1));
    await passedOn.sees(/Consumer shipping .* Lag 3 .* a client connected through that server n3/);
    await passedOn.audit();
    await passedOn.picture('consumer-phone-dark');
    await passedOn.page.close();
    await tab.press('ORDERS');
    await tab.sees(
      /Stream ORDERS .* Age limit unlimited Replicas n2 Stored\/s 0 Largest lag of a consumer 5/,
    );
    await tab.audit();
    await tab.picture('stream');
    await tab.turnTo('Consumers');
    await tab.sees('invoices ORDERS');
    await tab.page.emulateMedia({ colorScheme: 'dark' });
    for (const width of [375, 1280]) {
      await tab.page.setViewportSize({ width, height: 720 });
      for (const [view, wanted] of Object.entries({
        Overview: /largest lag .* invoices/,
        Findings: /archive is paused/,
        Streams: /Largest lag .*ORDERS/,
        Consumers: /Redelivered .* invoices/,
        Servers: /n3 up .* Links .* n3/,
      })) {
        await tab.choose(view);
        await tab.sees(wanted);
        await tab.audit();
        await tab.picture(`trouble-${view.toLowerCase()}-dark-${width}`);
      }
    }
    await tab.page.emulateMedia({ colorScheme: 'light' });

    isMended = true;
    work('ORDERS', 'invoices', () => '+ACK');
    await a.api('CONSUMER.PAUSE.ORDERS.archive');
    await a.api('STREAM.UPDATE.DEAD', { name: 'DEAD', subjects: ['_DLQ.>'] });
    await cluster.until(
      'the dead letter',
      async () => (await a.api('STREAM.INFO.DEAD')).state.messages,
    );
    await isWell(tab);
  });

  await t.test(
    'limits, a certificate, a mirror, and a slow consumer whose name stays text',
    async () => {
      const folder = temporaryFolder(t);
      const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
      const renew = (days: number, ageDays: number) => {
        const { certPem, keyPem } = makeCertificate({
          name: 'n3',
          notBeforeMs: Date.now() - ageDays * dayMs,
          notAfterMs: Date.now() + days * dayMs,
        });
        writeFileSync(cert, certPem);
        writeFileSync(key, keyPem);
      };
      renew(3.5, 80);
      await n3.stop();
      n3.config += `tls { cert_file: "${cert}", key_file: "${key}" }, allow_non_tls: true\n`;
      await n3.start();
      await cluster.until('a place on n3', () => stream('QUOTA', on('n3'), b).catch(() => false));
      await stream('CACHE', { storage: 'memory', ...on('n2') });
      await stream('COPY', { subjects: [], mirror: { name: 'LATER' }, ...on('n3') });
      await a.store('CACHE.x', Buffer.alloc(960_000));
      await b.store('QUOTA.x', Buffer.alloc(95_000));
      await seesAll(tab, [
        /The server n2 uses 91 % of its max_memory_store: 937.5 KiB of 1 MiB\. Raise/,
        /The account B uses 92 % of its max_file: 92.8 KiB of 100 KiB\. Raise/,
        /The TLS certificate of n3 for clients expires in 3 days\. Renew/,
        /The stream A > COPY receives nothing from its origin LATER: stream not found/,
      ]);
      await a.api('STREAM.PURGE.CACHE');
      await b.api('STREAM.PURGE.QUOTA');
      await stream('LATER');
      // One that is made for a week is not about to expire from its first day on.
      renew(7, 0);
      await n3.reload();

      const name = '<img src=x onerror=alert(1)>\u202e';
      const floods = setInterval(() => {
        const slow = createConnection(n2.ports.client, '127.0.0.1').on('error', () => {});
        slow.write(`CONNECT ${JSON.stringify({ user: 'a', pass: 'a', name })}\r\nSUB flood 1\r\n`);
        for (let i = 0; i < 24; i++) slow.write(`PUB flood 1000000\r\n${'x'.repeat(1e6)}\r\n`);
        t.after(() => slow.destroy());
      }, 1500);
      await tab
        .sees('<img src=x onerror=alert(1)>\\u{202e} (A) did not read as fast as n2 sent')
        .finally(() => clearInterval(floods));
      assert.equal(await tab.page.locator('img').count(), 0);
      await cluster.until(
        'the mirror',
        async () => !(await a.api('STREAM.INFO.COPY')).mirror.error,
      );
      await isWell(tab);
    },
  );

  await t.test('a replica that is behind', async () => {
    const { cluster: group } = await stream('WIDE', { num_replicas: 3 });
    if (group.leader === 'n3')
      await a.api('STREAM.LEADER.STEPDOWN.WIDE', { placement: { preferred: 'n2' } });
    await cluster.leaderOf('WIDE');
    const { config } = n3;
    const deny = JSON.stringify([`$NRG.*.${group.raft_group}`, '$NRG.CR.>']);
    n3.config = config.replace(
      'name: C',
      `name: C\npermissions { import { deny: ${deny} }, export { deny: ${deny} } }`,
    );
    await n3.reload();
    await cluster.until('a stored message', () => a.store('WIDE.x').catch(() => false));
    await tab.sees(
      /The replica of the stream A > WIDE on n3 is \d+ entr(y|ies) behind its leader n[12]\. If/,
    );
    n3.config = config;
    await n3.reload();
    await isWell(tab);
  });

  await t.test('a replica that differs', async () => {
    for (const [client, payload] of [
      [a, 'right'],
      [b, 'wrong'],
    ] as const) {
      await stream('TWIN', { num_replicas: 2, ...on('far') }, client);
      await client.store('TWIN.x', payload);
    }
    await cluster.leaderOf('TWIN');
    await cluster.leaderOf('TWIN', '', 'B');
    const blockOf = (account: string) =>
      join(n3.storeDir, 'jetstream', account, 'streams/TWIN/msgs/1.blk');
    await n3.stop();
    const right = readFileSync(blockOf('A'));
    // Its checksums fit, because they depend on the name of the stream.
    writeFileSync(blockOf('A'), readFileSync(blockOf('B')));
    await n3.start();
    await cluster.until('an alarm', () => n3.log.some((line) => /differ/.test(line)));
    await tab.sees(/Unhealthy .* The replica of the stream A > TWIN on n3 differs from its peers/);
    await n3.stop();
    writeFileSync(blockOf('A'), right);
    await n3.start();
    await cluster.until(
      'equal replicas',
      async () => !(await n2.healthError()) && !(await n3.healthError()),
    );
    await a.api('STREAM.DELETE.TWIN');
    await isWell(tab);
  });

  await t.test(
    'a lost server is named within five seconds, with what is down with it',
    async () => {
      for (const [lose, how] of [
        [() => n2.pause(), 'it does not respond'],
        [() => n2.kill(), 'there is no route to it'],
      ] as const) {
        const lostMs = performance.now();
        await lose();
        await tab.sees(`The server n2 is offline: ${how}`);
        t.diagnostic(`${how}: named after ${Math.round(performance.now() - lostMs)} ms`);
        assert.ok(performance.now() - lostMs < 5000);
      }
      await tab.sees(/As a result, \d streams and 4 consumers are unavailable/);
      await tab.sees('The stream A > ORDERS is offline: its only copy is on n2');
      await tab.sees('The stream B > TWIN has no leader: 1 of its 2 servers is offline (n2)');
      await tab.press('Show servers');
      await tab.sees(
        /n1 up tnatsd .* n2 offline there is no route to it \d streams 4 consumers .* n3 up/,
      );
      await tab.audit();
      await tab.picture('cluster');
      await tab.press('4 consumers');
      await tab.sees(
        /Consumers unavailable because n2 is offline .* shipping ORDERS A offline – – – – – n2 offline/,
      );
      await tab.audit();
      await n2.start();
      await isWell(tab);
    },
  );

  await t.test('without a majority the cluster has no leader', async () => {
    await Promise.all([n2.kill(), n3.kill()]);
    await tab.sees('The JetStream cluster has no leader: 2 of its 3 servers are offline (n2, n3)');
    await tab.sees('The stream A > JOBS has no leader: 2 of its 3 servers are offline');
    await cluster.startAll();
    await cluster.until(
      'health',
      async () => !(await n1.healthError()) && !(await n2.healthError()),
    );
    await isWell(tab);
  });
});

test('what nats-server members run is shown and examined, too', async (t) => {
  const { cluster, n2, n3, a, tab, stream, consumer, work } = await open(t, [
    'tnatsd',
    'nats-server',
    'nats-server',
  ]);
  let reply = '';
  await stream('FAR', { num_replicas: 2, ...on('far') });
  await stream('CACHE', { storage: 'memory', ...on('n3') });
  await consumer('FAR', 'idle');
  await consumer('FAR', 'full', { max_ack_pending: 1, ack_wait: 1e9 });
  await consumer('FAR', 'asleep', { pause_until: new Date(Date.now() + 2.5 * dayMs) });
  await consumer('FAR', 'failing', { ack_wait: 1e9 });
  await consumer('FAR', 'spare', overflow);
  await consumer('FAR', 'pushed', { deliver_subject: 'pushed', ack_policy: 'none' });
  (await cluster.connect(n2)).subscribe('pushed', () => {});
  for (let i = 0; i < 3; i++) await a.store('FAR.x');
  await a.store('CACHE.x', Buffer.alloc(960_000));
  work('FAR', 'full', () => reply);
  work('FAR', 'asleep', () => '+ACK');
  work('FAR', 'failing', () => reply);
  work('FAR', 'spare', () => '+ACK', a, { group: 'g', min_pending: 1000 });
  for (const name of ['idle', 'full', 'asleep', 'failing', 'spare'])
    assert.equal((await cluster.leaderOf('FAR', name)).kind, 'nats-server');
  await seesAll(tab, [
    /failing delivers 3 messages repeatedly; the oldest is the first message after 0/,
    /spare has delivered none of 3 messages for \d+ seconds, although a client is waiting/,
    /idle has 3 messages waiting, and no client is pulling/,
    /full has been at its max_ack_pending of 1 .* the first message after 0/,
    /asleep is paused for another 2 days/,
    /The server n3 uses 91 % of its max_memory_store/,
  ]);
  await tab.press('Servers');
  await tab.sees(/n2 up nats-server 2\.15\.4 .* n3 up nats-server/);
  await tab.press('Streams');
  await tab.sees(/FAR A FAR.\* 3 .* 6 3 n[23] leader ?n[23]/);
  await tab.press('FAR');
  await tab.turnTo('Consumers');
  await tab.press('pushed');
  await tab.sees(/durable, push .* Delivered up to 3 .* Consuming clients .* c\d+ n2 127/);
  reply = '+ACK';
  work('FAR', 'idle', () => reply);
  work('FAR', 'spare', () => reply, a, { group: 'g' });
  await a.api('CONSUMER.PAUSE.FAR.asleep');
  await a.api('STREAM.PURGE.CACHE');
  await isWell(tab);
  await cluster.connect(n3);
  n3.target!.signal('SIGUSR2');
  await tab.sees('The server n3 is in lame duck mode');
  assert.doesNotMatch(await tab.text(), /n3 fails its health check/);
  await n3.kill();
  await tab.sees(
    /n3 is offline: .* As a result, 2 streams and 6 consumers are unavailable.* CACHE is offline/,
  );
});

test('JWTs of the operator, an account and a user that end soon', async (t) => {
  const [operator, system, shop, user] = [
    createOperator(),
    createAccount(),
    createAccount(),
    createUser(),
  ];
  const inDays = (days: number) => Math.floor((Date.now() + days * dayMs) / 1000);
  /** Issued a year ago. */
  async function aged(encode: () => Promise<string>): Promise<string> {
    const nowMs = Date.now();
    const clock = t.mock.method(Date, 'now', () => nowMs - 365 * dayMs);
    return encode().finally(() => clock.mock.restore());
  }
  const trust = async (exp: number) => `
    operator: ${await aged(() => encodeOperator('acme', operator, {}, { exp }))}
    system_account: ${system.getPublicKey()}, resolver: MEMORY, monitor_cluster: true
    resolver_preload {
      ${system.getPublicKey()}: ${await encodeAccount('system', system, {}, { signer: operator })}
      ${shop.getPublicKey()}: ${await aged(() => encodeAccount('shop', shop, { limits: { conn: -1, subs: -1 } }, { signer: operator, exp }))}
    }`;
  const [soon, later] = [await trust(inDays(5.5)), await trust(inDays(200))];
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    accounts: soon,
    hasRouteLogin: true,
  });
  await cluster.startAll();
  const exp = inDays(2.5);
  const jwt = await aged(() => encodeUser('billing', user, shop, {}, { exp }));
  const client = await connect({
    servers: cluster.node('n3').url,
    authenticator: jwtAuthenticator(jwt, user.getSeed()),
    reconnect: false,
  });
  const tab = await openTab(t, pageOf(cluster.node('n1')));
  await tab.press('Findings');
  await tab.sees('The JWT of the user billing expires in 2 days. Issue a new JWT, and give it');
  await tab.sees(
    /^(?!.*account shop.*account shop).*The JWT of the account shop expires in 5 days/,
  );
  await tab.sees('The JWT of the operator acme expires in 5 days');
  await client.close();
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const node of cluster.nodes) node.config = node.config.replace(soon, later);
  await cluster.startAll();
  await tab.sees('No problems were found');
});
