/** Rate limits on simulated time, so that the figures are exact. rate-limit.interop.test.ts has real clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import { memoryIo } from '../../src/options/test-support/memory-io.ts';
import type { Options } from '../../src/options/types.ts';
import { serverAddress, simMachineOf, startSimServerOn } from '../sim/sim-server.ts';

function configure(options: Options, text: string): Options {
  Object.assign(options, { port: serverAddress.port, noSigs: true });
  processConfigString(text, memoryIo({}), options);
  return options;
}

const users = (limited: string, account = '') =>
  `accounts { A { ${account}\nusers: [{ user: u, password: p\n${limited}\n}, { user: v, password: p }] } }`;

async function start(text: string) {
  const machine = simMachineOf(1, { headroom: 16 << 10, capacity: 64 << 10 });
  const { platform, area } = machine;
  const { time } = platform;
  const { program } = await startSimServerOn({
    ...machine,
    change: (options) => configure(options, text),
    reread: () => configure(defaultOptions(), text),
  });
  async function login(user: string) {
    const stream = platform.network.dial('10.0.0.9', serverAddress);
    const client = {
      stream,
      text: '',
      closed: false,
      send: (bytes: string) => stream.write(Buffer.from(bytes), 0, bytes.length),
      count: (pattern: RegExp) => client.text.match(pattern)?.length ?? 0,
    };
    let tail = '';
    stream.handler = {
      onBytes(count) {
        const text = area.buffer.latin1Slice(area.headroom, area.headroom + count);
        client.text += text;
        if ((tail + text).includes('PING\r\n')) client.send('PONG\r\n');
        tail = (tail + text).slice(-5);
      },
      onDrain() {},
      onClose: () => (client.closed = true),
    };
    client.send(`CONNECT {"verbose":false,"headers":true,"user":"${user}","pass":"p"}\r\nPING\r\n`);
    await time.run(50);
    return client;
  }
  const watcher = await login('v');
  watcher.send('SUB > 1\r\n');
  await time.run(1500);
  const reload = (next: string) => {
    text = next;
    return time.runUntil(program.reload());
  };
  const arrived = (subject: string) => watcher.count(new RegExp(`MSG ${subject} `, 'g'));
  return { time, login, watcher, arrived, reload, program };
}

const publishes = (subject: string, count: number, size = 0) =>
  Array.from({ length: count }, (_, i) => {
    const payload = `#${i}`.padEnd(size, '.');
    return i % 3 === 0
      ? `HPUB ${subject} 12 ${payload.length + 12}\r\nNATS/1.0\r\n\r\n${payload}\r\n`
      : `PUB ${subject} ${payload.length}\r\n${payload}\r\n`;
  }).join('');

function assertAbout(found: number, expected: number, share = 0.02): void {
  assert.ok(Math.abs(found - expected) <= expected * share, `${found} is not about ${expected}`);
}

test('a client over its limit is slowed down, loses nothing, and delays nobody', async () => {
  const { time, login, watcher, arrived, program } = await start(
    users('rate_limit { msgs: 1000 }'),
  );
  const [limited, free] = [await login('u'), await login('v')];
  limited.send(publishes('a', 20_000));
  await time.run(9000);
  assertAbout(arrived('a'), 10_000);
  free.send(publishes('b', 5000));
  await time.run(200);
  assert.equal(arrived('b'), 5000);
  await time.run(11_000);
  const numbers = [...watcher.text.matchAll(/MSG a [^#]*#(\d+)/g)].map(([, n]) => Number(n));
  assert.deepEqual(numbers, [...Array(20_000).keys()]);
  assert.doesNotMatch(limited.text, /-ERR/);
  assertAbout(program.server.accounts.get('A')!.rateLimitedMs, 19_000, 0.05);
});

test('bytes count, and a message larger than the bucket passes as a debt', async () => {
  const { time, login, arrived } = await start(users('rate_limit { bytes: 10000, burst: 2s }'));
  const client = await login('u');
  client.send(publishes('large', 1, 100_000) + publishes('small', 1000, 1000));
  await time.run(7500);
  assert.deepEqual([arrived('large'), arrived('small')], [1, 0]);
  await time.run(20_500);
  assertAbout(arrived('small'), 200);
});

test('the subject counts as bytes', async () => {
  const { time, login, arrived } = await start(users('rate_limit { bytes: 1000 }'));
  const subject = 's'.repeat(1000);
  (await login('u')).send(`PUB ${subject} 0\r\n\r\n`.repeat(100));
  await time.run(4500);
  assert.equal(arrived(subject), 6);
});

test('subscribes count, and the burst is the size of the bucket', async () => {
  const { time, login, program } = await start(users('rate_limit { msgs: 1, burst: 5s }'));
  const { sublist } = program.server.accounts.get('A')!;
  const client = await login('u');
  const before = sublist.count;
  client.send(Array.from({ length: 20 }, (_, i) => `SUB s.${i} ${i}\r\n`).join(''));
  await time.run(500);
  assert.equal(sublist.count - before, 5);
  await time.run(10_000);
  assert.equal(sublist.count - before, 15);
});

/** How many messages each of these users' connections gets through in ten seconds, when all send as fast as they can. */
async function sharesOf(text: string, names: string[]): Promise<number[]> {
  const { time, login, arrived } = await start(text);
  const clients = [];
  for (const name of names) clients.push(await login(name));
  for (const [i, client] of clients.entries()) client.send(publishes(`c${i}`, 13_000));
  await time.run(2000);
  const before = clients.map((_, i) => arrived(`c${i}`));
  await time.run(10_000);
  return clients.map((_, i) => arrived(`c${i}`) - before[i]!);
}

test('connections that share a limit get equal shares', async () => {
  const shares = await sharesOf(users('rate_limit { msgs: 600 }'), ['u', 'u', 'u']);
  for (const share of shares) assertAbout(share, 2000, 0.1);
});

test('the limits of a user and of its account both hold, and no connection starves', async () => {
  const text = users('rate_limit { msgs: 300 }', 'limits { rate_limit { msgs: 1000 } }');
  const [a = 0, b = 0, c = 0, other = 0] = await sharesOf(text, ['u', 'u', 'u', 'v']);
  assertAbout(a + b + c, 3000);
  assertAbout(other, 7000);
  assert.ok(Math.min(a, b, c) > 300, `${[a, b, c]}`);
});

test('reconnecting does not refill the bucket, and the login is answered at once', async () => {
  const { time, login, arrived } = await start(users('rate_limit { msgs: 10 }'));
  for (let i = 0; i < 20; i++) {
    const client = await login('u');
    assert.match(client.text, /PONG/);
    client.send(publishes('a', 100));
    await time.run(50);
    client.stream.cut();
  }
  assert.ok(arrived('a') <= 31 && arrived('a') >= 20, `${arrived('a')}`);
});

test('waiting does not make a connection stale, and its last messages outlive its end', async () => {
  const text = `ping_interval: 1s, ping_max: 1\n${users('rate_limit { msgs: 10 }')}`;
  const { time, login, arrived } = await start(text);
  const client = await login('u');
  client.send(publishes('a', 300));
  await time.run(40_000);
  assert.deepEqual([arrived('a'), client.closed], [300, false]);
  client.send(publishes('b', 30));
  client.stream.end();
  await time.run(5000);
  assert.equal(arrived('b'), 30);
});

test('a reload sets, changes and removes the limit of a connection that is sending', async () => {
  const { time, login, arrived, reload } = await start(users(''));
  const client = await login('u');
  await reload(users('', 'limits { rate_limit { bytes: 1 } }'));
  client.send(publishes('a', 5000));
  await time.run(1000);
  assert.equal(arrived('a'), 1);
  await reload(users('rate_limit { msgs: 100 }'));
  await time.run(4000);
  assertAbout(arrived('a'), 500);
  await reload(`${users('rate_limit { msgs: 100 }')}\nmax_payload: 5000\nping_max: 5`);
  await time.run(1000);
  assertAbout(arrived('a'), 600);
  await reload(users(''));
  await time.run(500);
  assert.equal(arrived('a'), 5000);
});

test('max_connections of a user', async () => {
  const { time, login, reload } = await start(users('max_connections: 2'));
  const [first, second, third] = [await login('u'), await login('u'), await login('u')];
  assert.deepEqual([first.closed, second.closed, third.closed], [false, false, true]);
  assert.match(third.text, /-ERR 'maximum connections exceeded'/);
  first.stream.end();
  await time.run(50);
  const fourth = await login('u');
  assert.ok(!fourth.closed && !(await login('v')).closed);
  await reload(users('max_connections: 1'));
  await time.run(50);
  assert.deepEqual([second.closed, fourth.closed], [true, false]);
});

test('wrong limits are refused', () => {
  for (const [limit, error] of [
    ['rate_limit {}', /needs msgs, bytes or both/],
    ['rate_limit { msgs: 0 }', /msgs must be at least 1/],
    ['rate_limit { bytes: -1 }', /bytes must be at least 1/],
    ['rate_limit { msgs: 1, burst: 5ms }', /between 100ms and 1h/],
    ['rate_limit { messages: 1 }', /unknown field "messages"/],
    ['max_connections: 0', /max_connections must be at least 1/],
  ] as const) {
    assert.throws(() => configure(defaultOptions(), users(limit)), error);
  }
});
