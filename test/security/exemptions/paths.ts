/**
 * Tries every subject that is exempt from permissions somewhere, on every path. Each path returns the subjects that have passed.
 * The other servers are played by hand, so the result is the decision of one server, and a PING shows when it has been made.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { TestContext } from 'node:test';
import { startNode } from '../../cluster/leaf-servers.ts';
import { LineClient } from '../../cluster/line-client.ts';
import type { TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import { encodeHello, raw } from '../../mqtt/harness/packets.ts';
import { eventually } from '../../patience.ts';

const way = '_GR_.cccccc.ssssss.';

/** By a short name. */
export const subjects = {
  open: 'open.x',
  secret: 'secret.x',
  inbox: '_INBOX.x',
  service: '_R_.x.y',
  wayOpen: `${way}open.x`,
  waySecret: `${way}secret.x`,
  wayService: `${way}_R_.x.y`,
  twoWays: `${way}${way}secret.x`,
  shortWay: '_GR_.x',
  oldWay: '$GR.cccc.secret.x',
  loop: '$LDS.x',
  mqtt: '$MQTT.x',
  ack: '$JS.ACK.S.C.1.1.1.1.0',
} as const;

/** Both forbid `secret.x`. The second also names the prefixes that are exempt somewhere. */
export const rules = {
  allow: { allow: ['open.>'] },
  deny: { deny: ['secret.>', '_R_.>', '$LDS.>', '$MQTT.>'] },
} as const;
export type RuleName = keyof typeof rules;

/** The names of the subjects that have passed, separated by spaces. */
export type Results = Record<string, string>;

export async function passing(tryOne: (subject: string) => Promise<boolean>): Promise<string> {
  const names: string[] = [];
  for (const [name, subject] of Object.entries(subjects))
    if (await tryOne(subject)) names.push(name);
  return names.join(' ');
}

export const usersWith = (rule: RuleName): string => {
  const text = JSON.stringify(rules[rule]);
  return `authorization { users: [
    { user: free, password: p }
    { user: limited, password: p, permissions: { publish: ${text}, subscribe: ${text} } }
  ] }\n`;
};

/** Sends the lines, and returns what comes until the PONG, or until the server closes the connection. */
export async function exchange(peer: LineClient, lines = ''): Promise<string> {
  peer.send(`${lines}PING\r\n`);
  await eventually('a PONG', () => peer.closed || peer.text.includes('PONG\r\n'));
  const { text } = peer;
  peer.text = '';
  return text;
}

class Ground {
  private readonly t: TestContext;
  private readonly clientPort: number;
  private readonly leafPort: number;
  private leafCount = 0;

  constructor(t: TestContext, clientPort: number, leafPort: number) {
    this.t = t;
    this.clientPort = clientPort;
    this.leafPort = leafPort;
  }

  /** `more` has further blocks of the configuration. A `remote` is an entry of `leafnodes.remotes`. */
  static async start(t: TestContext, kind: TargetKind, more: string, remote = ''): Promise<Ground> {
    const leafPort = await freePort();
    const leafNodes = `leafnodes { listen: "127.0.0.1:${leafPort}", compression: off, remotes: [${remote}] }`;
    const { port } = await startNode(t, kind, `server_name: tested\n${leafNodes}\n${more}`);
    return new Ground(t, port, leafPort);
  }

  keep(peer: LineClient): LineClient {
    this.t.after(() => peer.end());
    return peer;
  }

  async client(user: string, lines = ''): Promise<LineClient> {
    const client = this.keep(await LineClient.login(this.clientPort, { user, pass: 'p' }));
    await exchange(client, lines);
    return client;
  }

  async leaf(user: string, lines = '', claims: object = {}): Promise<LineClient> {
    const leaf = this.keep(await LineClient.open(this.leafPort));
    const connect = { user, pass: 'p', name: `leaf${++this.leafCount}`, headers: true, ...claims };
    await exchange(leaf, `CONNECT ${JSON.stringify(connect)}\r\n${lines}`);
    return leaf;
  }
}

/** Whether a message arrives that `from` sends with this verb. */
async function arrives(from: LineClient, verb: string, to: LineClient, subject: string) {
  await exchange(from, `${verb} ${subject} 5\r\nprobe\r\n`);
  return (await exchange(to)).includes('probe');
}

/** Whether a subscription of a client is announced to the other server. */
async function isAnnounced(client: LineClient, to: LineClient, subject: string): Promise<boolean> {
  await exchange(client, `SUB ${subject} ${subject}\r\n`);
  return (await exchange(to)).includes(` ${subject}\r\n`);
}

async function ofClients(ground: Ground): Promise<Results> {
  const watcher = await ground.client('free', 'SUB > 1\r\n');
  const client = await ground.client('limited');
  return {
    'client publishes': await passing((subject) => arrives(client, 'PUB', watcher, subject)),
    'client subscribes': await passing(
      async (subject) =>
        !(await exchange(client, `SUB ${subject} 1\r\nUNSUB 1\r\n`)).includes('-ERR'),
    ),
  };
}

async function ofHub(ground: Ground): Promise<Results> {
  const watcher = await ground.client('free', 'SUB > 1\r\n');
  const source = await ground.leaf('free');
  // A violation closes the connection, so each subject gets a new one.
  const publishes = (claims: object) =>
    passing(async (subject) =>
      arrives(await ground.leaf('limited', '', claims), 'LMSG', watcher, subject),
    );
  const receives = (interestIn: (subject: string) => string) =>
    passing(async (subject) => {
      const leaf = await ground.leaf('limited', `LS+ ${interestIn(subject)}\r\n`);
      return arrives(source, 'LMSG', leaf, subject).finally(() => leaf.end());
    });
  return {
    'leaf node publishes': await publishes({}),
    'leaf node that calls itself a hub publishes': await publishes({ is_hub: true }),
    'leaf node receives with >': await receives(() => '>'),
    'leaf node receives with the first token': await receives((one) => one.replace(/\..*/, '.>')),
    'leaf node receives with the subject': await receives((subject) => subject),
  };
}

/** The tested server is the leaf node, and its hub has told it the permissions. */
async function ofLeafNode(t: TestContext, kind: TargetKind, rule: RuleName): Promise<Results> {
  const port = await freePort();
  const listener = createServer().listen(port, '127.0.0.1');
  t.after(() => listener.close());
  const dialled = once(listener, 'connection').then(([socket]) => {
    const hub = new LineClient(socket);
    const info = { server_id: 'HUB', client_id: 1, leafnode_urls: [], info_on_connect: true };
    hub.send(`INFO ${JSON.stringify({ ...info, headers: true, max_payload: 1024 })}\r\n`);
    return hub;
  });
  const remote = `{ url: "nats://127.0.0.1:${port}", compression: off }`;
  const ground = await Ground.start(t, kind, '', remote);
  const hub = ground.keep(await dialled);
  await hub.until(/CONNECT .*\r\n/);
  const binding = {
    connect_info: true,
    remote_account: 'A',
    import: rules[rule],
    export: rules[rule],
  };
  hub.send(`INFO ${JSON.stringify({ server_id: 'HUB', ...binding })}\r\n`);
  await hub.until(/LS\+ \$LDS/);
  await exchange(hub, 'LS+ >\r\nLS+ _GR_.>\r\nLS+ $LDS.>\r\n');
  const watcher = await ground.client('', 'SUB > 1\r\n');
  const source = await ground.leaf('');
  return {
    'hub publishes': await passing((subject) => arrives(hub, 'LMSG', watcher, subject)),
    'hub receives': await passing((subject) => arrives(source, 'LMSG', hub, subject)),
    'hub is told of': await passing((subject) => isAnnounced(watcher, hub, subject)),
  };
}

async function ofRoute(t: TestContext, kind: TargetKind, rule: RuleName): Promise<Results> {
  const port = await freePort();
  const text = JSON.stringify(rules[rule]);
  const cluster = `cluster { name: C, listen: "127.0.0.1:${port}", pool_size: -1, compression: off
    permissions { import: ${text}, export: ${text} } }`;
  const ground = await Ground.start(t, kind, cluster);
  const route = ground.keep(await LineClient.route(port));
  await exchange(route);
  const source = await ground.leaf('');
  const receives = (interestIn: (subject: string) => string) =>
    passing(async (subject) => {
      await exchange(route, `RS+ $G ${interestIn(subject)}\r\n`);
      const hasArrived = await arrives(source, 'LMSG', route, subject);
      await exchange(route, `RS- $G ${interestIn(subject)}\r\n`);
      return hasArrived;
    });
  const client = await ground.client('');
  return {
    'route receives with >': await receives(() => '>'),
    'route receives with the subject': await receives((subject) => subject),
    'route is told of': await passing((subject) => isAnnounced(client, route, subject)),
  };
}

async function ofDevices(t: TestContext, kind: TargetKind, rule: RuleName): Promise<Results> {
  const port = await freePort();
  const mqtt = `jetstream { store_dir: "@DIR@" }, mqtt { listen: "127.0.0.1:${port}" }`;
  const ground = await Ground.start(t, kind, usersWith(rule) + mqtt);
  const watcher = await ground.client('free', 'SUB > 1\r\n');
  /** Returns what a new device is told for the packet, up to the response to a ping. */
  const send = async (packet: Buffer): Promise<string> => {
    const device = ground.keep(await LineClient.open(port));
    device.socket.write(encodeHello({ username: 'limited', password: 'p' }));
    await device.until(/^\x20\x02\x00\x00/);
    device.socket.write(Buffer.concat([packet, raw(0xc0)]));
    await eventually('a PINGRESP', () => device.closed || device.text.endsWith('\xd0\x00'));
    return device.text;
  };
  const topicOf = (subject: string): string => subject.replaceAll('.', '/');
  return {
    'device publishes': await passing(async (subject) => {
      await send(raw(0x30, topicOf(subject), Buffer.from('probe')));
      return (await exchange(watcher)).includes('probe');
    }),
    'device subscribes': await passing(async (subject) =>
      (await send(raw(0x82, 0, 1, topicOf(subject), 0))).startsWith('\x90\x03\x00\x01\x00'),
    ),
  };
}

export async function tryPaths(t: TestContext, kind: TargetKind, rule: RuleName): Promise<Results> {
  const ground = await Ground.start(t, kind, usersWith(rule));
  const parts = [
    await ofClients(ground),
    await ofHub(ground),
    await ofLeafNode(t, kind, rule),
    await ofRoute(t, kind, rule),
    await ofDevices(t, kind, rule),
  ];
  return Object.fromEntries(parts.flatMap((part) => Object.entries(part)));
}
