import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Node, startNode, until } from '../cluster/leaf-servers.ts';
import { RawClient } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';

/* The advisories about leaf nodes: what a peer on that port can send, before and after it has logged in. */

const users = `no_auth_user: a
accounts {
  A { users [{user: a, password: p}, {user: few, password: p, permissions: {publish: "ok.>"}}]
      imports [{service: {account: B, subject: svc}}] }
  B { users [{user: b, password: p}], exports [{service: svc}] }
}`;

async function hub(t: TestContext, leafnodes = ''): Promise<[Node, number]> {
  const port = await freePort();
  const text = `server_name: h\nleafnodes { listen: "127.0.0.1:${port}"\n${leafnodes} }\n${users}`;
  return [await startNode(t, 'tnatsd', text), port];
}

const login = (user: string, more: object = {}): string =>
  `CONNECT ${JSON.stringify({ user, pass: 'p', name: 'raw', headers: true, ...more })}\r\n`;

async function leafNode(port: number, user: string): Promise<RawClient> {
  const leaf = await RawClient.open(port);
  await leaf.until('INFO');
  leaf.send(`${login(user)}PING\r\n`);
  await leaf.until('PONG');
  return leaf;
}

const info = (compression: unknown): string => `INFO ${JSON.stringify({ compression })}\r\n`;

/** Still there, and of use. */
async function works(node: Node): Promise<void> {
  const client = await node.connect('a');
  assert.equal(await client.send('SUB x 1\r\nPUB x 1\r\ny\r\n'), 'MSG x 1 1\r\ny\r\n');
}

test('CVE-2026-29785: no offer of compression harms the server', async (t) => {
  const [node, port] = await hub(t);
  const offers = ['s2_auto', 's2_fast', 'accept', 'off', '', 'zip', 5, null, ['s2_fast'], {}];
  for (const offer of offers) {
    const leaf = await RawClient.open(port);
    await leaf.until('INFO');
    // What follows an offer that is taken is no stream of S2.
    leaf.send(`${info(offer)}${login('a')}LS+ x\r\nPING\r\n`);
    await until(
      () => leaf.closed || leaf.text.includes('PONG\r\n'),
      (done) => done,
    );
    leaf.end();
  }
  await works(node);
});

test('CVE-2026-33218, GHSA-3g5q-cfh2-cq67: lines of leaf nodes in any order and form, before and after CONNECT', async (t) => {
  const [node, port] = await hub(t);
  const lines = [
    info('off'),
    info('off') + info('off'),
    info('s2_fast') + info('s2_fast'),
    login('a') + login('a'),
    'LS+ x\r\n',
    'LS+ \r\n',
    'LS+ x q\r\n',
    'LS+ x q -1\r\n',
    'LS+ a..b\r\n',
    'LS- x\r\n',
    'LS- \r\n',
    'LMSG x 1\r\ny\r\n',
    'LMSG x + r q 1\r\ny\r\n',
    'LMSG x ? r q 1\r\ny\r\n',
    'LMSG x 99999999999\r\n',
    'LMSG\r\n',
    'HMSG x 9 1\r\ny\r\n',
    'HMSG x 1\r\ny\r\n',
    'RMSG A x 1\r\ny\r\n',
    'RS+ A x\r\n',
    'SUB x 1\r\n',
    'PUB x 1\r\ny\r\n',
    '+OK\r\n',
    "-ERR ''\r\n",
    'PONG\r\n',
    '\0\xff\r\n',
  ];
  for (const before of ['', login('a')]) {
    for (const line of lines) {
      const leaf = await RawClient.open(port);
      leaf.send(`${before}${line}PING\r\n`);
      await until(
        () => leaf.closed || leaf.text.includes('PONG\r\n'),
        (done) => done,
      );
      // Who has not said CONNECT gets nothing but INFO and a refusal.
      if (before === '' && !line.startsWith('CONNECT'))
        assert.doesNotMatch(leaf.text, /PONG\r|LS\+/);
      leaf.end();
    }
  }
  await works(node);
});

test('GHSA-38x3-76xf-cq45: no guest is let in as a leaf node without CONNECT', async (t) => {
  const [, port] = await hub(t);
  for (const line of ['LS+ x\r\n', 'LMSG x 1\r\ny\r\n', 'PING\r\n']) {
    const leaf = await RawClient.open(port);
    leaf.send(line);
    assert.match(await leaf.untilClosed(), /-ERR 'Authorization Violation'/);
  }
});

test('CVE-2026-33246: a leaf node cannot say who asks', async (t) => {
  const [node, port] = await hub(t);
  const service = await node.connect('b');
  await service.send('SUB svc 1\r\n');
  const leaf = await leafNode(port, 'a');
  const forged = 'NATS/1.0\r\nNats-Request-Info: {"acc":"B","user":"admin"}\r\n\r\n';
  leaf.send(`HMSG svc reply ${forged.length} ${forged.length + 1}\r\n${forged}?\r\n`);
  const seen = await until(
    () => service.send(''),
    (text) => text !== '',
  );
  assert.match(seen, /Nats-Request-Info: \{"acc":"A"/);
  assert.doesNotMatch(seen, /admin/);
});

test('GHSA-p3j5-5hrq-p75h: a trace goes only where its leaf node may publish', async (t) => {
  const [node, port] = await hub(t);
  const client = await node.connect('a');
  await client.send('SUB secret 1\r\nSUB ok.> 2\r\n');
  const leaf = await leafNode(port, 'few');
  const traced = (dest: string): string => {
    const header = `NATS/1.0\r\nNats-Trace-Dest: ${dest}\r\n\r\n`;
    return `HMSG ok.x ${header.length} ${header.length + 1}\r\n${header}!\r\n`;
  };
  leaf.send(traced('secret'));
  await leaf.until('Permissions Violation for Publish to "secret"');
  leaf.send(traced('ok.trace'));
  const seen = await until(
    () => client.send(''),
    (text) => text !== '',
  );
  assert.doesNotMatch(seen, /MSG secret/);
});

test('what a leaf node may not publish closes it', async (t) => {
  const [, port] = await hub(t);
  const leaf = await leafNode(port, 'few');
  leaf.send('LMSG no 1\r\nx\r\n');
  assert.match(await leaf.untilClosed(), /-ERR 'Permissions Violation for Publish to "no"'/);
});
