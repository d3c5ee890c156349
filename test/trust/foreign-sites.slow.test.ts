/** Without `ca_file`, a certificate for another site is no login, on any port. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import type { PasswordChecker } from '../../src/auth/bcrypt-checker.ts';
import { admitsPeer } from '../../src/cluster/peer-login.ts';
import type { OptionUrl } from '../../src/options/types.ts';
import type { TlsState } from '../../src/transport/tls/tls-state.ts';
import { derTags, encodeDer } from '../../src/transport/trust/der.ts';
import { startNode, until } from '../cluster/leaf-servers.ts';
import { freePort } from '../free-port.ts';
import { extension, makeCertificate } from '../ocsp/authority.ts';
import { folder, holderOf, trustAsSystem } from './certificates.ts';

trustAsSystem();

const names = encodeDer(derTags.sequence, encodeDer(0x82, Buffer.from('other.example')));
const other = makeCertificate({
  name: 'other',
  issuer: holderOf('root'),
  extensions: [extension('2.5.29.17', names)],
});
writeFileSync(`${folder}/other.pem`, other.certPem);
writeFileSync(`${folder}/other-key.pem`, other.keyPem);

const tls = (name: string, more = ''): string =>
  `tls { cert_file: "${folder}/${name}.pem", key_file: "${folder}/${name}-key.pem", ${more} }`;
const ownCa = `ca_file: "${folder}/root.pem"`;
const password = 'authorization { user: u, password: p }';
const refusal = /authentication error/;

interface Link {
  listens(port: number, tlsBlock: string, more: string): string;
  dials(url: string, tlsBlock: string): string;
  readonly joined: RegExp;
  readonly advice: RegExp;
}

const links: Record<string, Link> = {
  route: {
    listens: (port, block, more) =>
      `cluster { name: C, listen: "127.0.0.1:${port}", ${block}, ${more} }`,
    dials: (url, block) =>
      `cluster { name: C, listen: "127.0.0.1:-1", ${block}, routes: ["${url}"] }`,
    joined: /Registering remote route/,
    advice: /add "nats:\/\/other\.example:\d+" to routes/,
  },
  gateway: {
    listens: (port, block, more) =>
      `gateway { name: A, listen: "127.0.0.1:${port}", ${block}, ${more} }`,
    dials: (url, block) =>
      `gateway { name: B, listen: "127.0.0.1:-1", ${block}, gateways: [{ name: A, url: "${url}" }] }`,
    joined: /Inbound gateway connection from "B" \(\w+\) registered/,
    advice: /add "nats:\/\/other\.example:\d+" to the urls of its gateway/,
  },
  'leaf node': {
    listens: (port, block, more) => `leafnodes { listen: "127.0.0.1:${port}", ${block}, ${more} }`,
    dials: (url, block) => `leafnodes { remotes: [{ url: "${url}", ${block} }] }`,
    joined: /JetStream using domains/,
    advice: /another site, "other\.example".* add ca_file/,
  },
};

/** Resolves with the log of the server that listens, once it has decided. */
async function meet(t: TestContext, link: Link, peer: string, inTls = '', more = '', login = '') {
  const port = await freePort();
  const verify = link === links['leaf node'] ? 'verify: true,' : '';
  const node = await startNode(
    t,
    'tnatsd',
    link.listens(port, tls('server', verify + inTls), more),
  );
  const dialler = await startNode(
    t,
    'tnatsd',
    link.dials(`nats://${login}127.0.0.1:${port}`, tls(peer)),
  );
  await until(() => refusal.test(node.log()) || link.joined.test(node.log()));
  await dialler.stop();
  return node.log();
}

for (const [name, link] of Object.entries(links)) {
  test(`a ${name} with a public certificate for another site needs a password`, async (t) => {
    const log = await meet(t, link, 'other');
    assert.doesNotMatch(log, link.joined);
    assert.match(log, link.advice);
    assert.match(await meet(t, link, 'other', '', password, 'u:p@'), link.joined);
    assert.match(await meet(t, link, 'other', ownCa), link.joined);
    assert.match(await meet(t, link, 'below'), link.joined);
  });
}

test('a user name without a password does not vouch for another site', async (t) => {
  for (const link of [links.route!, links['leaf node']!])
    assert.match(await meet(t, link, 'other', '', 'authorization { user: u }', 'u:@'), link.advice);
});

test('a certificate that names a listed server is enough', () => {
  const admits = (site: string, hostname: string) => {
    const rules = { username: '', password: '', tls: undefined, urls: [{ hostname } as OptionUrl] };
    return admitsPeer(
      rules,
      {},
      { foreignSites: [site] } as unknown as TlsState,
      {} as PasswordChecker,
    );
  };
  assert.equal(admits('n2.example', 'N2.example'), true);
  assert.equal(admits('*.nats.example', 'n2.nats.example'), true);
  assert.equal(admits('192.0.2.1', '192.0.2.1'), true);
  assert.equal(admits('n2.example.other.example', 'n2.example'), false);
});

for (const workers of [0, 1]) {
  test(`a client with a certificate for another site needs a login, with ${workers} I/O workers`, async (t) => {
    const api = await freePort();
    const text = `io_workers: ${workers}\n${tls('server', 'verify: true, handshake_first: true')}
      http_api { listen: "127.0.0.1:${api}", ${tls('server', 'verify: true')} }`;
    const node = await startNode(t, 'tnatsd', text);
    const as = ({ certPem: cert, keyPem: key } = other) => ({
      host: '127.0.0.1',
      ca: holderOf('root').certPem,
      cert,
      key,
    });
    const enters = (say: string, holder = other) =>
      new Promise<boolean>((resolve) => {
        const socket = connect({ ...as(holder), port: node.port }, () => socket.write(say));
        socket.on('data', (data: Buffer) => {
          if (!data.includes('PONG')) return;
          resolve(true);
          socket.destroy();
        });
        socket.on('error', () => {}).on('close', () => resolve(false));
      });
    const statusFor = (holder = other) =>
      new Promise((resolve) => {
        get({ ...as(holder), port: api, path: '/v1/kv/b/k', agent: false }, (response) =>
          resolve(response.resume().statusCode),
        );
      });
    const login = 'CONNECT {"user":"u","pass":"p"}\r\nPING\r\n';
    assert.deepEqual(
      [await enters('PING\r\n'), await enters(login), await statusFor()],
      [false, false, 401],
    );
    assert.equal(await enters('PING\r\n', holderOf('below')), true);
    assert.equal(await enters('PING\r\n', holderOf('commonName')), true);
    assert.notEqual(await statusFor(holderOf('below')), 401);
    await node.reload(`${text}\n${password}`);
    assert.equal(await enters(login), true);
  });
}
