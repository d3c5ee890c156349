// The servers on which the rows of the wide bench run. Each setup starts those of one arm, and says what the load generator needs to know.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createUser } from '@nats-io/nkeys';
import { hashSync } from 'bcryptjs';
import { startMosquitto } from '../many-devices.mjs';
import { freshStore, lastingPort, startServer } from '../servers.mjs';

const tlsOf = ({ certs }) =>
  `tls { cert_file: "${certs}/server.pem", key_file: "${certs}/server-key.pem", ca_file: "${certs}/ca.pem" }\n`;

const users = `accounts { APP { users: [
  { user: publisher, password: bench, permissions: { publish: { deny: "secret.>" }, subscribe: "_INBOX.publisher.>" } }
  { user: subscriber, password: bench, permissions: { subscribe: { deny: "secret.>" }, publish: "_INBOX.>" } }
] } }\n`;

/** Messages and requests go from the publisher's account to the subscriber's, and the messages get another subject there. */
const accounts = `accounts {
  SHOP { users: [{ user: publisher, password: bench }]
    exports: [{ stream: "m.>" }], imports: [{ service: { account: DEPOT, subject: service } }] }
  DEPOT { users: [{ user: subscriber, password: bench }]
    exports: [{ service: service }], imports: [{ stream: { account: SHOP, subject: "m.>" }, to: "m.shop.>" }] }
}\n`;

/** The processes and stores of one setup and arm. The load goes to the first server, and subscribers connect to the last. */
class Servers {
  all = [];
  stores = [];
  flags = {};

  constructor(context, arm) {
    this.context = context;
    this.arm = arm;
  }

  get pids() {
    return this.all.map(({ pid }) => pid);
  }

  newStore() {
    this.stores.push(freshStore(this.context.storeParent));
    return this.stores.at(-1).path;
  }

  async add(config, more = {}) {
    const http = `127.0.0.1:${await lastingPort()}`;
    const named = `server_name: n${this.all.length}, http: "${http}"\n${config}`;
    this.all.push({ ...(await startServer(this.arm, { config: named, ...more })), http });
  }

  addJetStream(config = '', settings = '') {
    const store = JSON.stringify(this.newStore());
    return this.add(`jetstream { store_dir: ${store}\n${settings} }\n${config}`, { mqtt: true });
  }

  async until(what, isSo) {
    for (const endMs = performance.now() + 60_000; performance.now() < endMs; await sleep(50))
      if (await isSo()) return;
    throw new Error(`waited in vain until ${what}\n${this.all[0].log()}`);
  }

  untilHealthy() {
    const isHealthy = async ({ http }) => (await fetch(`http://${http}/healthz`)).ok;
    return this.until('the servers are healthy', async () =>
      (await Promise.all(this.all.map(isHealthy))).every(Boolean),
    );
  }

  async stop() {
    await Promise.all(this.all.map((server) => server.stop()));
    for (const store of this.stores) store.remove();
  }
}

/** The `cluster` blocks of so many servers. */
async function clusterBlocks(count, more = '') {
  const ports = [];
  while (ports.length < count) ports.push(await lastingPort());
  const routes = ports.map((port) => `nats://127.0.0.1:${port}`).join(', ');
  return ports.map(
    (port) =>
      `cluster { name: bench, listen: "127.0.0.1:${port}", routes: [${routes}]\n${more} }\n`,
  );
}

const routes = (more) => async (servers) => {
  for (const block of await clusterBlocks(2, more)) await servers.add(block);
};

const three = (isTls) => async (servers) => {
  const tls = isTls ? tlsOf(servers.context) : '';
  for (const block of await clusterBlocks(3, tls)) await servers.addJetStream(tls + block);
  servers.flags.replicas = 3;
  servers.isTls = isTls;
  await servers.untilHealthy();
};

const leaf = (compression, isTls) => async (servers) => {
  const port = await lastingPort();
  const both = `compression: ${compression}\n${isTls ? tlsOf(servers.context) : ''}`;
  await servers.add(`leafnodes { listen: "127.0.0.1:${port}"\n${both} }`);
  await servers.add(`leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}"\n${both} }] }`);
};

/** The load goes to a leaf node without JetStream, which uses that of its hub. */
async function behindLeaf(servers) {
  const port = await lastingPort();
  await servers.addJetStream(`leafnodes { listen: "127.0.0.1:${port}" }\n`, 'domain: hub');
  const remotes = `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }`;
  await servers.add(`${remotes}\ndefault_js_domain { "$G": hub }\n`);
  servers.all.reverse();
  const page = `http://${servers.all[0].http}/leafz?subs=1`;
  await servers.until('the hub is known', async () =>
    (await (await fetch(page)).text()).includes('$JS.hub.API'),
  );
}

async function gateway(servers) {
  const ports = { east: await lastingPort(), west: await lastingPort() };
  const all = Object.entries(ports).map(
    ([name, port]) => `{ name: ${name}, url: "nats://127.0.0.1:${port}" }`,
  );
  for (const [name, port] of Object.entries(ports))
    await servers.add(`gateway { name: ${name}, listen: "127.0.0.1:${port}", gateways: [${all}] }`);
}

/** The reference is the tested server with a user that has no permissions, so the ratios show what the rules cost. */
const withRules = (rules) => (servers) => {
  const permissions = servers.arm.id === 'reference' ? '' : `, permissions: { ${rules} }`;
  servers.arm = servers.context.arms.find(({ id }) => id === 'tested');
  return servers.addJetStream(
    `authorization { users: [{ user: app, password: bench${permissions} }] }\nno_auth_user: app\n`,
  );
};

export const setups = {
  one: (servers) => servers.addJetStream(),
  encrypted: (servers) => servers.addJetStream('', 'key: "a key for the bench", cipher: aes'),
  three: three(false),
  'three-tls': three(true),
  async tls(servers) {
    servers.isTls = true;
    await servers.add(tlsOf(servers.context));
  },
  websocket: (servers) => servers.add('', { websocket: true }),
  async users(servers) {
    servers.flags.users = true;
    await servers.add(users);
  },
  /** The cost is the default of `nats server passwd`. */
  async bcrypt(servers) {
    servers.flags.users = true;
    await servers.add(`authorization { user: publisher, password: "${hashSync('bench', 11)}" }`);
  },
  async nkeys(servers) {
    const key = createUser();
    servers.flags.nkey = new TextDecoder().decode(key.getSeed());
    await servers.add(`authorization { users: [{ nkey: ${key.getPublicKey()} }] }`);
  },
  async accounts(servers) {
    servers.flags.users = true;
    await servers.add(accounts);
  },
  mapped: (servers) => servers.add('mappings { "m.*": "m.{{partition(10,1)}}.{{wildcard(1)}}" }'),
  denials: withRules('publish: { deny: "secret.>" }, subscribe: { deny: "secret.>" }'),
  rights: withRules('streams: { S: { manage: "s.>" } }, buckets: { B: manage }'),
  routes: routes(''),
  'routes-s2': routes('compression: s2_fast'),
  // The default of both servers, which compresses only when the round trip is long.
  leaf: leaf('s2_auto', false),
  'leaf-s2': leaf('s2_fast', false),
  'leaf-tls': leaf('s2_auto', true),
  'behind-leaf': behindLeaf,
  gateway,
  /** nats-server has no HTTP API, so the rows do the same work there over NATS. */
  async http(servers) {
    if (servers.arm.id === 'reference') return servers.addJetStream();
    const address = `127.0.0.1:${await lastingPort()}`;
    servers.flags.api = `http://${address}/v1`;
    await servers.addJetStream(`http_api { listen: "${address}", no_tls: true }\n`);
  },
  /** mosquitto takes the place of nats-server. */
  async mosquitto(servers) {
    if (servers.arm.id !== 'reference') return servers.addJetStream();
    servers.all.push({ url: '', ...(await startMosquitto(servers.newStore())) });
    await sleep(300);
  },
};

/** The floor of a setup with so many replicas: servers that only sync and acknowledge. */
export async function startFloor(context, replicas = 1) {
  const servers = new Servers(context);
  const program = [process.execPath, join(import.meta.dirname, 'floor.ts')];
  const start = (flags) => {
    const command = [...program, '--store', servers.newStore(), ...flags];
    return startServer({ label: 'the floor', command });
  };
  while (servers.all.length < replicas - 1) servers.all.push(await start(['--follows']));
  servers.all.unshift(await start(servers.all.map(({ port }) => `--follower=${port}`)));
  return servers;
}

export async function startSetup(context, name, arm) {
  const servers = new Servers(context, arm);
  try {
    await setups[name](servers);
  } catch (error) {
    await servers.stop();
    throw error;
  }
  return servers;
}
