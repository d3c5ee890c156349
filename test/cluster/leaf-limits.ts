/** The limits of a server, an account and a user on a leaf node connection, as nats-server and tnatsd both apply them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createAccount, createUser, encodeUser, fmtCreds } from '@nats-io/jwt';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { accountJwt, makeTrust, userSigner } from '../resolver/world.ts';
import { LineClient } from './line-client.ts';

export async function start(
  t: TestContext,
  kind: TargetKind,
  text: string,
  files: Record<string, string> = {},
): Promise<Target> {
  const target = await startTarget(kind, { text, files });
  t.after(() => target.stop());
  return target;
}

export const logs = (target: Target, line: RegExp): Promise<string> =>
  until(
    () => target.log(),
    (log) => line.test(log),
  );

export const publish = (size: number, subject = 'x'): string =>
  `PUB ${subject} ${size}\r\n${'p'.repeat(size)}\r\n`;

/** `size` counts the header too. */
export function publishWith(line: string, size: number, subject = 'x'): string {
  const header = `NATS/1.0\r\n${line}\r\n\r\n`;
  return `HPUB ${subject} ${header.length} ${size}\r\n${header.padEnd(size, 'p')}\r\n`;
}

export interface Crossing {
  readonly sender: LineClient;
  readonly receiver: LineClient;
  /** The server that receives. */
  readonly to: Target;
}

/** Two clients, of which the second gets all that the first publishes on the other server. */
export async function cross(
  t: TestContext,
  from: Target,
  to: Target,
  login = {},
): Promise<Crossing> {
  const sender = await LineClient.login(from.clientPort);
  const receiver = await LineClient.login(to.clientPort, login);
  t.after(() => [sender, receiver].map((client) => client.end()));
  await receiver.flush('SUB x 1\r\nSUB _INBOX.> 2\r\n');
  await until(async () => {
    await sender.flush(publish(1, '_INBOX.probe'));
    return receiver.text.includes('MSG ');
  });
  return { sender, receiver, to };
}

export async function assertPasses({ sender, receiver }: Crossing, message: string): Promise<void> {
  sender.send(message);
  await receiver.until(new RegExp(`MSG x 1 .*${/(\d+)\r\n/.exec(message)![1]}\r\n`));
}

export async function assertEnds(
  crossing: Crossing,
  message: string,
  limit: number,
): Promise<void> {
  const { sender, receiver, to } = crossing;
  const size = /(\d+)\r\n/.exec(message)![1];
  sender.send(message);
  await logs(to, new RegExp(`maximum payload exceeded: ${size} vs ${limit}\\b`));
  await logs(to, /Leafnode connection closed: Maximum Message Payload Exceeded/);
  await receiver.flush();
  assert.doesNotMatch(receiver.text, new RegExp(` ${size}\r\n`));
}

export const accountWith = (more: string): string =>
  `accounts { A { ${more}, users: [{ user: a, password: a }] } }, no_auth_user: a\n`;

const ways = {
  plain: ['nats', 'compression: off'],
  compressed: ['nats', 'compression: s2_fast'],
  WebSocket: ['ws', 'compression: off'],
} as const;

/** Both ends bind the connection to their account `A`. */
export async function leafConfigs(way: keyof typeof ways = 'plain') {
  const [scheme, compression] = ways[way];
  const [port, web] = [await freePort(), await freePort()];
  const url = `${scheme}://a:a@127.0.0.1:${scheme === 'ws' ? web : port}`;
  return {
    port,
    hub: `server_name: hub, leafnodes { listen: "127.0.0.1:${port}", ${compression} }
      websocket { listen: "127.0.0.1:${web}", no_tls: true }\n`,
    leaf: `server_name: leaf, leafnodes { remotes: [{ url: "${url}", account: A, ${compression} }] }\n`,
  };
}

export const unlimited = accountWith('limits {}');
export const limited = {
  server: `max_payload: 4096\n${unlimited}`,
  account: accountWith('limits { max_payload: 4096 }'),
};

/** A leaf node by hand that has logged in. */
export async function handLeaf(t: TestContext, port: number): Promise<LineClient> {
  const leaf = await LineClient.open(port);
  t.after(() => leaf.end());
  await leaf.flush('CONNECT {"name":"hand","user":"a","pass":"a","headers":true}\r\n');
  return leaf;
}

export const noLimits = {
  subs: -1,
  data: -1,
  payload: -1,
  imports: -1,
  exports: -1,
  conn: -1,
  leaf: -1,
};

/** A hub in operator mode and its leaf node. `update` gives the account other claims. */
export async function operated(t: TestContext, kind: TargetKind, userPayload = -1) {
  const [trust, account, port] = [await makeTrust(), createAccount(), await freePort()];
  const [user, reader, admin] = [createUser(), createUser(), createUser()];
  const signer = { signer: userSigner };
  const bearer = { bearer_token: true };
  const userJwt = await encodeUser('leaf', user, account, { payload: userPayload }, signer);
  const hub = await start(
    t,
    kind,
    `operator: ${trust.operatorJwt}
    leafnodes { listen: "127.0.0.1:${port}" }, resolver { type: full, dir: "@DIR@/jwt" }
    resolver_preload { ${trust.system.getPublicKey()}: ${trust.systemJwt}
      ${account.getPublicKey()}: ${await accountJwt(account, trust.signing)} }`,
  );
  const remote = `url: "nats://127.0.0.1:${port}", credentials: "@DIR@/creds"`;
  const creds = Buffer.from(fmtCreds(userJwt, user)).toString();
  const leaf = await start(t, kind, `leafnodes { remotes: [{ ${remote} }] }`, { creds });
  const crossing = await cross(t, leaf, hub, {
    jwt: await encodeUser('r', reader, account, bearer),
  });
  const update = async (claims: Record<string, unknown>, times = {}): Promise<void> => {
    const login = { jwt: await encodeUser('s', admin, trust.system, bearer, signer) };
    const system = await LineClient.login(hub.clientPort, login);
    const jwt = await accountJwt(account, trust.signing, -1, claims, times);
    system.send(`SUB r 1\r\nPUB $SYS.REQ.CLAIMS.UPDATE r ${jwt.length}\r\n${jwt}\r\n`);
    await system.until(/jwt updated/);
    system.end();
  };
  return { hub, crossing, update, userKey: user.getPublicKey() };
}

type Scenario = (t: TestContext, kind: TargetKind) => Promise<void>;
export const scenarios = new Map<string, Scenario>();

const table = [
  ['hub', 'server', 'plain', false],
  ['hub', 'account', 'compressed', true],
  ['hub', 'account', 'WebSocket', false],
  ['leaf', 'server', 'compressed', false],
  ['leaf', 'account', 'plain', true],
] as const;

for (const [end, whose, way, hasHeader] of table) {
  const name = `the ${end} holds a ${way} connection to max_payload of its ${whose}`;
  scenarios.set(hasHeader ? `${name}, headers included` : name, async (t, kind) => {
    const configs = await leafConfigs(way);
    const hub = await start(t, kind, configs.hub + (end === 'hub' ? limited[whose] : unlimited));
    const leaf = await start(t, kind, configs.leaf + (end === 'leaf' ? limited[whose] : unlimited));
    const crossing = end === 'hub' ? await cross(t, leaf, hub) : await cross(t, hub, leaf);
    const message = (size: number) =>
      hasHeader ? publishWith('Nats-Msg-Id: 1', size) : publish(size);
    await assertPasses(crossing, message(4096));
    await assertEnds(crossing, message(4097), 4096);
  });
}

scenarios.set(
  'the line of a message that is too large ends the connection, and so does a line that is too long',
  async (t, kind) => {
    const configs = await leafConfigs();
    await start(t, kind, `${configs.hub}${limited.account}max_control_line: 256`);
    const large = await handLeaf(t, configs.port);
    large.send('LMSG x 60000000\r\n');
    assert.match(await large.untilClosed(), /-ERR 'Maximum Payload Violation'\r\n$/);
    const long = await handLeaf(t, configs.port);
    await long.flush(`LMSG ${'x'.repeat(4094)} 0\r\n\r\n`);
    long.send(`LMSG ${'x'.repeat(4095)} 0\r\n\r\n`);
    await long.untilClosed();
  },
);

scenarios.set(
  'max_subscriptions holds for a leaf node, and max_sub_tokens is for clients only',
  async (t, kind) => {
    const configs = await leafConfigs();
    await start(t, kind, `${configs.hub}${accountWith('limits { max_subs: 2 }')}max_sub_tokens: 2`);
    const leaf = await handLeaf(t, configs.port);
    await leaf.flush('LS+ a.b.c.d\r\nLS+ b\r\n');
    assert.doesNotMatch(leaf.text, /-ERR/);
    await leaf.flush('LS+ c\r\n');
    assert.match(leaf.text, /-ERR 'maximum subscriptions exceeded'/);
  },
);

scenarios.set('a leaf node is held to the payload limit of its user JWT', async (t, kind) => {
  const { crossing } = await operated(t, kind, 2000);
  await assertPasses(crossing, publish(2000));
  await assertEnds(crossing, publish(2001), 2000);
});

scenarios.set(
  'a new account JWT lowers the payload limit of a connected leaf node',
  async (t, kind) => {
    const { crossing, update } = await operated(t, kind);
    await assertPasses(crossing, publish(5000));
    await update({ limits: { ...noLimits, payload: 3000 } });
    await assertEnds(crossing, publish(3001), 3000);
  },
);

const endings: Record<string, (userKey: string) => [Record<string, unknown>, object, string]> = {
  'revokes its user': (key) => [{ revocations: { [key]: seconds(60) } }, {}, 'Credentials Revoked'],
  'drops its signing key': () => [{ signing_keys: [] }, {}, 'Authentication Failure'],
  expires: () => [{}, { exp: seconds(3) }, 'Authentication Expired'],
  'allows fewer subscriptions': () => [
    { limits: { ...noLimits, subs: 0 } },
    {},
    'Maximum Subscriptions Exceeded',
  ],
};
const seconds = (ahead: number): number => Math.floor(Date.now() / 1000) + ahead;

for (const [what, change] of Object.entries(endings)) {
  scenarios.set(`a leaf node is closed when a new account JWT ${what}`, async (t, kind) => {
    const { hub, update, userKey } = await operated(t, kind);
    const [claims, times, reason] = change(userKey);
    await update(claims, times);
    await logs(hub, new RegExp(`Leafnode connection closed: ${reason}`));
  });
}

scenarios.set(
  'a leaf node is closed when a reload ends the trust in its proxy',
  async (t, kind) => {
    const [proxy, port] = [createUser(), await freePort()];
    const text = (key: string): string =>
      `leafnodes { listen: "127.0.0.1:${port}", authorization { user: a, password: a } }
    proxies { trusted: [{ key: "${key}" }] }`;
    const hub = await start(t, kind, text(proxy.getPublicKey()));
    const leaf = await LineClient.open(port);
    const nonce = /"nonce":"(.*?)"/.exec(await leaf.until(/\r\n/))![1]!;
    const signature = Buffer.from(proxy.sign(Buffer.from(nonce))).toString('base64url');
    await leaf.flush(
      `CONNECT {"name":"hand","user":"a","pass":"a","proxy_sig":"${signature}"}\r\n`,
    );
    await hub.reload(text(createUser().getPublicKey()));
    assert.match(await leaf.untilClosed(), /-ERR 'Authorization Violation'/);
  },
);
