/** What happens to routes while servers live: reloads, lame duck mode, names that were made up. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { makeTempDirectory, removeTempDirectory } from '../../src/platform/files/temp-directory.ts';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { until } from './leaf-servers.ts';
import { eventually, LineClient } from './line-client.ts';

interface Member {
  readonly test: TestServer;
  readonly http: number;
  reload(lines: string): Promise<void>;
  routez(query?: string): Promise<Record<string, unknown>[]>;
}

/** A server of a cluster, with a configuration that can be replaced. */
async function member(t: TestContext, lines: string, more = ''): Promise<Member> {
  const dir = makeTempDirectory('tnatsd-route-');
  const configFile = join(dir, 'server.conf');
  const http = await freePort();
  const write = (text: string): void => {
    writeFileSync(configFile, `http: "127.0.0.1:${http}"\n${more}\ncluster { ${text} }`);
  };
  write(lines);
  const server = await startTestServer({ configFile, confineFile: false, debug: true });
  t.after(async () => {
    await server.close();
    removeTempDirectory(dir);
  });
  return {
    test: server,
    http,
    reload: (text) => {
      write(text);
      return server.server.reload();
    },
    routez: async (query = '') => {
      const answer = await fetch(`http://127.0.0.1:${http}/routez${query}`);
      return ((await answer.json()) as { routes: Record<string, unknown>[] }).routes;
    },
  };
}

const listen = (port: number, ...routes: number[]): string =>
  `listen: "127.0.0.1:${port}", routes: [${routes.map((to) => `"nats://127.0.0.1:${to}"`).join()}]`;

test('clients hear where else they can go, and that a server goes', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const a = await member(t, `name: C, ${listen(one)}`);
  const client = await LineClient.login(a.test.port, { protocol: 1 });
  const b = await member(t, `name: C, ${listen(two, one)}`);
  const other = `127.0.0.1:${b.test.port}`;
  await client.until(
    new RegExp(`"connect_urls":\\["127.0.0.1:${a.test.port}","${other}"\\].*\\r\\n`),
  );
  const there = await LineClient.login(b.test.port, { protocol: 1 });
  void b.test.server.lameDuck();
  await client.until(new RegExp(`"connect_urls":\\["127.0.0.1:${a.test.port}"\\].*\\r\\n`));
  const duck = await there.until(/"ldm":true.*\r\n/);
  assert.match(duck, new RegExp(`"connect_urls":\\["127.0.0.1:${a.test.port}"\\]`));
});

test('who dials itself notices', async (t) => {
  const port = await freePort();
  const a = await member(t, `name: C, ${listen(port, port)}`);
  await until(
    () => a.test.log.join('\n'),
    (log) => /Detected route to self, ignoring "nats:\/\/127/.test(log),
  );
  assert.deepEqual(await a.routez(), []);
});

test('a cluster name that was made up gives way to a configured one', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const a = await member(t, listen(one));
  const b = await member(t, `name: NAMED, ${listen(two, one)}`);
  await until(
    () => b.routez(),
    (routes) => routes.length === 4,
  );
  assert.ok(a.test.log.some((line) => line.endsWith('Cluster name updated to NAMED')));
});

test('a reload changes pool, accounts, permissions, compression and routes', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const accounts = 'accounts { A { users: [ { user: a, password: p } ] } }';
  const seed = `name: C, ${listen(one)}`;
  const [a, b] = [
    await member(t, seed, accounts),
    await member(t, `name: C, ${listen(two, one)}`, accounts),
  ];
  const user = { user: 'a', pass: 'p' };
  const [near, far] = [
    await LineClient.login(a.test.port, user),
    await LineClient.login(b.test.port, user),
  ];
  await far.flush('SUB foo 1\r\nSUB secret 2\r\n');
  let count = 0;
  const arrives = async (subject: string): Promise<void> => {
    const body = `m${++count}.`;
    await until(
      async () => {
        await near.flush(`PUB ${subject} ${body.length}\r\n${body}\r\n`);
        far.send('PING\r\n');
        return (await far.until(/PONG\r\n/)).includes(body);
      },
      (seen) => seen,
    );
  };
  const routes = (wanted: number): Promise<unknown> =>
    until(
      () => a.routez(),
      (list) => list.length === wanted,
    );
  await routes(4);
  await arrives('foo');
  const both = async (lines: string): Promise<void> => {
    await b.reload(`name: C, ${listen(two, one)}, ${lines}`);
    await a.reload(`${seed}, ${lines}`);
  };
  await both('accounts: [A]');
  await routes(5);
  await arrives('foo');
  await both('accounts: [A], pool_size: 1');
  await routes(3);
  await arrives('foo');
  await both('pool_size: 1, compression: s2_fast');
  await until(
    () => a.routez(),
    (list) => list.length === 2 && list.every((route) => route['compression'] === 's2_fast'),
  );
  await arrives('foo');
  await arrives('secret');
  await a.reload(
    `${seed}, pool_size: 1, compression: s2_fast, permissions { export: { deny: secret } }`,
  );
  await until(
    () => a.routez('?subs=1'),
    (list) => !JSON.stringify(list).includes('secret') && JSON.stringify(list).includes('foo'),
  );
  await b.reload(`name: C, listen: "127.0.0.1:${two}", pool_size: 1, compression: s2_fast`);
  await routes(0);
});

test('a reload also reaches routes whose handshake is under way', async (t) => {
  const [own, other] = [await freePort(), await freePort()];
  const dialled: LineClient[] = [];
  const silent = createServer((socket) => dialled.push(new LineClient(socket)));
  silent.listen(other, '127.0.0.1');
  t.after(() => silent.close());
  const pool = 'pool_size: -1, compression';
  const a = await member(t, `name: C, ${listen(own, other)}, ${pool}: off`);
  const first = await eventually('a route that waits for our INFO', () => dialled[0]);
  await a.reload(`name: C, ${listen(own, other)}, ${pool}: s2_fast`);
  await eventually('its end, because it was told another mode', () => first.closed);
  const second = await eventually('the next one', () => dialled[1]);
  await second.until(/^CONNECT .*\r\n/);
  await a.reload(`name: C, ${listen(own)}, ${pool}: s2_fast`);
  await eventually('its end, because the route is gone', () => second.closed);
  assert.deepEqual(
    [a.test.log.some((l) => l.includes('Removed route')), dialled.length],
    [true, 2],
  );
});

test('monitoring tells interest of other servers by route, and shows what JetStream others may have', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const a = await member(t, `name: C, ${listen(one)}`);
  const b = await member(t, `name: C, ${listen(two, one)}`);
  const here = await LineClient.login(a.test.port);
  await here.flush('SUB near 1\r\n');
  const there = await LineClient.login(b.test.port);
  await there.flush('SUB far 1\r\nSUB far q 2\r\n');
  const sids = await until(
    async () =>
      (await a.routez('?subs=detail')).flatMap((route) =>
        ((route['subscriptions_list_detail'] ?? []) as { sid: string }[]).map(({ sid }) => sid),
      ),
    (list) => list.includes('R $G far q'),
  );
  assert.ok(sids.includes('R $G far'));
  // That of the account with connections of its own does not name it.
  assert.ok(sids.includes('R $SYS.REQ.ACCOUNT.NSUBS'));

  const get = async (page: string) =>
    (await (await fetch(`http://127.0.0.1:${a.http}/${page}`)).json()) as {
      subscriptions_list: { subject: string }[];
      account_detail: { exports: { subject: string }[] };
    };
  const { subscriptions_list: subs } = await get('subsz?subs=1&acc=$G');
  const subjects = subs.map(({ subject }) => subject);
  assert.deepEqual([subjects.includes('near'), subjects.includes('far')], [true, false]);
  const { exports } = (await get('accountz?acc=$SYS')).account_detail;
  assert.ok(exports.some(({ subject }) => subject === '$JS.API.>'));
});

test('a server with no_advertise is told to no client, and tells of no other', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const a = await member(t, `name: C, ${listen(one)}`);
  const b = await member(t, `name: C, no_advertise: true, ${listen(two, one)}`);
  await until(
    () => a.routez(),
    (list) => list.length > 0,
  );
  const [here, there] = [await LineClient.open(a.test.port), await LineClient.open(b.test.port)];
  assert.ok(!(await here.until(/INFO .*\r\n/)).includes(`127.0.0.1:${b.test.port}`));
  assert.doesNotMatch(await there.until(/INFO .*\r\n/), /connect_urls/);
});

test('lines between servers may be longer than those of clients', async (t) => {
  const [one, two] = [await freePort(), await freePort()];
  const a = await member(t, `name: C, ${listen(one)}`);
  const b = await member(t, `name: C, ${listen(two, one)}`);
  const [near, far] = [await LineClient.login(a.test.port), await LineClient.login(b.test.port)];
  const [subject, reply, group] = ['s'.repeat(2_000), 'r'.repeat(2_000), 'g'.repeat(1_000)];
  await far.flush(`SUB ${subject} ${group} 1\r\n`);
  const seen = await until(
    async () => {
      await near.flush(`PUB ${subject} ${reply} 2\r\nhi\r\n`);
      return far.text;
    },
    (text) => text.endsWith('hi\r\n'),
  );
  assert.ok(seen.startsWith(`MSG ${subject} 1 ${reply} 2\r\nhi\r\n`));
});
