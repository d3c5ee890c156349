/** The procedures of docs/CREDENTIALS.md on real processes, and certificates that would break the routes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { describePeerCertificate } from '../../src/transport/tls/peer-certificate.ts';
import { derTags, encodeDer, encodeOid } from '../../src/transport/trust/der.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { extension, type Holder, makeCertificate } from '../ocsp/authority.ts';
import { eventually } from '../patience.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

const ca = makeCertificate({ name: 'ca', ca: true });
const issue = (issuer = ca): Holder => makeCertificate({ name: 'server', issuer });

const names = (host: Buffer): Buffer => extension('2.5.29.17', encodeDer(derTags.sequence, host));
const loopback = names(encodeDer(0x87, Buffer.from([127, 0, 0, 1])));
const serverAuth = extension(
  '2.5.29.37',
  encodeDer(derTags.sequence, encodeOid('1.3.6.1.5.5.7.3.1')),
);
const issueWith = (...extensions: Buffer[]): Holder =>
  makeCertificate({ name: 'server', issuer: ca, extensions });

function present(
  { storeDir }: ProcessJsNode,
  { certPem, keyPem }: Pick<Holder, 'certPem' | 'keyPem'>,
): void {
  writeFileSync(`${storeDir}.pem`, certPem);
  writeFileSync(`${storeDir}.key`, keyPem);
}

function trust({ storeDir }: ProcessJsNode, ...all: Holder[]): void {
  writeFileSync(`${storeDir}.ca`, all.map(({ certPem }) => certPem).join(''));
}

async function start(t: TestContext, own = issue(), more = ''): Promise<ProcessJsCluster> {
  const options = { hasRouteLogin: true, cluster: '@TLS@' };
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], options);
  for (const node of cluster.nodes) {
    const at = node.storeDir;
    const block = `tls { cert_file: "${at}.pem", key_file: "${at}.key", ca_file: "${at}.ca", timeout: 20\n${more} }`;
    node.config = node.config
      .replace('@TLS@', block)
      .replace('password: secret', 'timeout: 20, $&');
    present(node, own);
    trust(node, ca);
  }
  await cluster.startAll();
  await cluster.ready();
  return cluster;
}

const page = async ({ ports }: ProcessJsNode, path: string) =>
  JSON.parse(await (await fetch(`http://127.0.0.1:${ports.http}${path}`)).text());

const count = ({ log }: ProcessJsNode, pattern: RegExp): number =>
  log.filter((line) => pattern.test(line)).length;

/** Resolves with the exit code and the output. */
function run(...args: string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(builtRoot, 'bin/tnatsd.cjs'), ...args], (error, out, err) =>
      resolve(`${error?.code ?? 0} ${out}${err}`),
    );
  });
}

function check(t: TestContext, node: ProcessJsNode): Promise<string> {
  const file = join(temporaryFolder(t), 'server.conf');
  writeFileSync(file, `server_name: ${node.name}\n${node.config}`);
  return run('-t', '-c', file);
}

const canStop = ({ ports }: ProcessJsNode, ...more: string[]) =>
  run('can-stop', ...more, `http://127.0.0.1:${ports.http}`);

async function routeIdsOf({ nodes }: ProcessJsCluster): Promise<number[][]> {
  const pages = await Promise.all(nodes.map((node) => page(node, '/routez')));
  return pages.map(({ routes }) => routes.map(({ rid }: { rid: number }) => rid).sort());
}

/** Waits until each server has its eight route connections, and they have stopped changing. */
function settledRoutes(cluster: ProcessJsCluster): Promise<number[][]> {
  return cluster.until('all routes', async () => {
    const before = await routeIdsOf(cluster);
    await cluster.sleep(1500);
    const ids = await routeIdsOf(cluster);
    return `${ids}` === `${before}` && ids.every(({ length }) => length === 8) && ids;
  });
}

describe('credentials of a running cluster', { concurrency: 2 }, () => {
  test('a cluster under load changes its route password and its certificates without one failed publish', async (t) => {
    const cluster = await start(t);
    const { nodes } = cluster;
    await cluster.client().api('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
    await cluster.leaderOf('S');
    const routes = await settledRoutes(cluster);
    const progress = { stored: 0, isOver: false };
    t.after(() => void (progress.isOver = true));
    const load = Promise.all(
      nodes.map(async (node) => {
        const client = cluster.client(node);
        for (; !progress.isOver; await cluster.sleep(20)) {
          await client.store('S', '', { timeoutMs: 20_000 });
          progress.stored++;
        }
      }),
    );
    // It is awaited below; until then its failure must not count as unhandled.
    load.catch(() => {});

    const reloadEach = async (change: (config: string) => string): Promise<void> => {
      for (const node of nodes) {
        node.config = change(node.config);
        await node.reload();
        await cluster.sleep(200);
      }
    };
    await reloadEach((config) => config.replace('password: secret', '$&, other_passwords: fresh'));
    await reloadEach((config) =>
      config
        .replace('secret, other_passwords: fresh', 'fresh, other_passwords: secret')
        .replaceAll('secret@', 'fresh@'),
    );
    await reloadEach((config) => config.replace(', other_passwords: secret', ''));
    for (const node of nodes) assert.equal(count(node, /Reloaded server configuration/), 3);

    const newCa = makeCertificate({ name: 'new', ca: true });
    const steps: ((node: ProcessJsNode) => void)[] = [
      (node) => trust(node, ca, newCa),
      (node) => present(node, issue(newCa)),
      (node) => trust(node, newCa),
    ];
    for (const [done, step] of steps.entries()) {
      nodes.forEach(step);
      await cluster.until('the renewal', () =>
        nodes.every((node) => count(node, /Loaded the renewed/) > done),
      );
    }
    progress.isOver = true;
    await load;
    assert.equal((await cluster.client().api('STREAM.INFO.S')).state.messages, progress.stored);
    assert.deepEqual(await routeIdsOf(cluster), routes);
    // Only new routes show that the new credentials are in use.
    await nodes[2]!.stop();
    await nodes[2]!.start();
    await cluster.routed();
  });

  test('-t, a reload, can-stop and the server itself notice a certificate that the others would refuse', async (t) => {
    const good = issue();
    const pin = `pinned_certs: ["${describePeerCertificate(good.certificate.raw).spkiSha256}"]`;
    const cluster = await start(t, good, pin);
    const [n1, n2] = cluster.nodes as [ProcessJsNode, ProcessJsNode];
    await settledRoutes(cluster);
    const otherCa = makeCertificate({ name: 'other', ca: true });
    const otherName = names(encodeDer(0x82, Buffer.from('other.test')));
    const cases = [
      [issue(otherCa), /authorities of this block do not accept it/],
      [issue(), /not in pinned_certs/],
      [
        makeCertificate({ name: 'server', issuer: ca, sameKeyAs: good, extensions: [otherName] }),
        /none of the host names/,
      ],
      [{ ...good, keyPem: ca.keyPem }, /certificate\/key pair/],
      [issueWith(loopback, serverAuth), /does not allow client authentication/],
    ] as const;
    for (const [certificate, reason] of cases) {
      present(n1, certificate);
      assert.match(await n1.target!.reload(), new RegExp(`^Failed.*${reason.source}`));
      assert.match(await canStop(n1), new RegExp(`^1 Do not stop n1 .*\n.*${reason.source}`));
    }
    assert.match(
      await check(t, n1),
      /^1 .*would refuse .* for cluster, because it does not allow client/,
    );
    await cluster.until('the log', () =>
      count(n1, /\[ERR\] The changed .* not used: .*client auth/),
    );

    // n2 no longer lists n1, so n1 dials it. It must show the certificate that it has loaded, and not the one in its file.
    await n2.stop();
    n2.config = n2.config.replace(/routes: .*/, (line) =>
      line.replace(`:${n1.ports.route}`, `:${n2.ports.route}`),
    );
    await n2.start();
    await cluster.routed();
    assert.equal(count(n2, /handshake error.*(usage|certificate)/), 0);

    present(n1, issue(otherCa));
    assert.match(await check(t, n1), /^0 .*warning: .*authorities of this block do not accept it/s);
    present(n1, good);
    assert.match(await canStop(n1, '--wait', '60s'), /^0 It is safe/);
  });

  test('a renewed certificate that is refused is a finding, until the files are good again', async (t) => {
    const node = (await ProcessJsCluster.prepare(t, ['tnatsd'])).node('n1');
    const at = node.storeDir;
    node.config = `tls { cert_file: "${at}.pem", key_file: "${at}.key" }`;
    const dayMs = 86_400_000;
    const until = (days: number) =>
      makeCertificate({
        name: 'server',
        issuer: ca,
        notBeforeMs: Date.now() - dayMs,
        notAfterMs: Date.now() + days * dayMs,
      });
    present(node, until(90));
    await node.start();
    const untilFindings = (kinds: string) =>
      eventually(
        `the findings [${kinds}]`,
        async () => {
          const { findings } = await page(node, '/findings');
          return findings.map(({ kind }: { kind: string }) => kind).join() === kinds;
        },
        60_000,
      );
    const renewed = until(180);
    present(node, { certPem: renewed.certPem, keyPem: ca.keyPem });
    await untilFindings('reload_failed');
    present(node, renewed);
    await untilFindings('');
    const { tls_cert_not_after } = await page(node, '/varz');
    assert.equal(Date.parse(tls_cert_not_after), Date.parse(renewed.certificate.x509.validTo));
  });
});
