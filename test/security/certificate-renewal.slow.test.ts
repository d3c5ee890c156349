/** The steps of docs/CREDENTIALS.md for renewing a certificate and changing the CA, and what goes wrong in them, on real processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import type { FindingsDocument } from '../../src/monitor/findings/findings-document.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { type Holder, makeCertificate } from '../ocsp/authority.ts';
import { eventually, patienceMs, pause } from '../patience.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

const dayMs = 86_400_000;
const reloaded = 'Reloaded server configuration';

/** `days` from now. Certificates count in whole seconds. */
function issue(issuer: Holder, days: number): Holder & { endSeconds: number } {
  const endSeconds = Math.floor((Date.now() + days * dayMs) / 1000);
  const times = { notBeforeMs: Date.now() - 90 * dayMs, notAfterMs: endSeconds * 1000 };
  return { ...makeCertificate({ name: 'server', issuer, ...times }), endSeconds };
}

const authority = (name: string, days = 900): Holder =>
  makeCertificate({
    name,
    ca: true,
    notBeforeMs: Date.now() - 90 * dayMs,
    notAfterMs: Date.now() + days * dayMs,
  });

/** The files of one tls block. */
function tlsFiles(t: TestContext) {
  const folder = temporaryFolder(t);
  const [cert, key, ca] = ['cert.pem', 'key.pem', 'ca.pem'].map((name) => join(folder, name));
  return {
    folder,
    block: `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}", verify: true, timeout: 20 }`,
    present({ certPem, keyPem }: Pick<Holder, 'certPem' | 'keyPem'>): void {
      writeFileSync(cert!, certPem);
      writeFileSync(key!, keyPem);
    },
    trust: (...all: Holder[]): void => writeFileSync(ca!, all.map((one) => one.certPem).join('')),
  };
}

function enter({ url }: ProcessJsNode, trusted: Holder, own = trusted): Promise<NatsConnection> {
  const { certPem: cert, keyPem: key } = issue(own, 90);
  const tls = { ca: trusted.certPem, cert, key };
  return connect({ servers: url, tls, reconnect: false, timeout: patienceMs });
}

const page = async ({ ports }: ProcessJsNode, path: string): Promise<string> =>
  (await fetch(`http://127.0.0.1:${ports.http}${path}`)).text();

async function expiryOf(node: ProcessJsNode, block: string): Promise<number> {
  const series = `^tnatsd_certificate_expiry_timestamp_seconds.*block="${block}",option="cert_file".* (\\d+)$`;
  return Number(new RegExp(series, 'm').exec(await page(node, '/metrics'))?.[1]);
}

function hasFindings(node: ProcessJsNode, ...kinds: string[]): Promise<FindingsDocument> {
  return eventually(`the findings [${kinds.join()}]`, async () => {
    const document: FindingsDocument = JSON.parse(await page(node, '/findings'));
    return document.findings.map(({ kind }) => kind).join() === kinds.join() && document;
  });
}

test('a cluster under load gets new certificates and a new CA, and loses no message or connection', async (t) => {
  const [oldCa, newCa] = [authority('old'), authority('new')];
  const files = [tlsFiles(t), tlsFiles(t), tlsFiles(t)];
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    cluster: '@TLS@',
    own: () => '@TLS@',
  });
  for (const [index, node] of cluster.nodes.entries()) {
    node.config = node.config.replaceAll('@TLS@', files[index]!.block);
    files[index]!.present(issue(oldCa, 3));
    files[index]!.trust(oldCa);
  }
  await cluster.startAll();
  const [n1, n3] = [cluster.node('n1'), cluster.node('n3')];
  const client = await enter(n1, oldCa);
  t.after(() => client.close());
  const jsm = await jetstreamManager(client, { checkAPI: false });
  const stream = { name: 'S', num_replicas: 3 };
  await eventually('the stream', () => jsm.streams.add(stream).catch(() => false), 3 * patienceMs);
  await hasFindings(n1, 'certificate_ends', 'certificate_ends');

  const progress = { stored: 0, isOver: false };
  const js = jsm.jetstream();
  const load = (async () => {
    for (; !progress.isOver; progress.stored++) {
      // A busy machine may change the leader. As a real publisher does, this one then sends the same id again.
      const msgID = String(progress.stored);
      await eventually('an acknowledgement', () =>
        js.publish('S', '', { msgID }).catch(() => false),
      );
      await pause(5);
    }
  })();
  // It is awaited below; until then its failure must not count as unhandled.
  load.catch(() => {});
  t.after(() => void (progress.isOver = true));
  const onEach = async (change: (own: ReturnType<typeof tlsFiles>) => void): Promise<void> => {
    for (const [index, node] of cluster.nodes.entries()) {
      change(files[index]!);
      assert.equal(await node.target!.reload(), reloaded);
      const { stored } = progress;
      await Promise.race([load, eventually('more messages', () => progress.stored > stored)]);
    }
  };

  const renewed = issue(oldCa, 90);
  await onEach((own) => own.present(renewed));
  for (const block of ['clients', 'cluster'])
    assert.equal(await expiryOf(n3, block), renewed.endSeconds);
  await hasFindings(n1);

  await onEach((own) => own.trust(oldCa, newCa));
  await (await enter(n3, oldCa, newCa)).close();
  await onEach((own) => own.present(issue(newCa, 90)));
  await (await enter(n3, newCa, oldCa)).close();
  await onEach((own) => own.trust(newCa));
  await (await enter(n3, newCa)).close();
  await assert.rejects(enter(n3, newCa, oldCa));

  progress.isOver = true;
  await load;
  assert.equal((await jsm.streams.info('S')).state.messages, progress.stored);
  // Only new routes show that the servers use the new CA among themselves.
  await n3.stop();
  await n3.start();
  await eventually('the routes of n3', async () => {
    const { routes } = JSON.parse(await page(n3, '/routez'));
    return new Set(routes.map((one: { remote_name: string }) => one.remote_name)).size === 2;
  });
});

test('an expired certificate and a failed reload are findings until a valid certificate is loaded', async (t) => {
  const [ca, files] = [authority('ca'), tlsFiles(t)];
  const [expired, valid] = [issue(ca, -3), issue(ca, 90)];
  const node = (await ProcessJsCluster.prepare(t, ['tnatsd'])).node('n1');
  node.config = files.block;
  files.trust(ca);
  files.present(expired);
  await node.start();
  assert.match(node.log.join('\n'), /\[ERR\] tls: the certificate .* for clients expired at/);
  const { status, findings } = await hasFindings(node, 'certificate_expired');
  assert.deepEqual(
    [status, findings[0]!.cause],
    [
      'critical',
      'The TLS certificate of n1 for clients expired 3 days ago, so new connections fail.',
    ],
  );
  assert.match(await page(node, '/metrics'), /^tnatsd_findings\{.*"certificate_ends".* 1$/m);
  assert.equal(await node.target!.reload(), reloaded, 'it holds up no other change');

  files.present({ certPem: valid.certPem, keyPem: expired.keyPem });
  assert.match(await node.target!.reload(), /^Failed to reload/);
  await hasFindings(node, 'certificate_expired', 'reload_failed');
  assert.equal(await expiryOf(node, 'clients'), expired.endSeconds, 'the loaded one counts');
  assert.match(await page(node, '/metrics'), /^tnatsd_config_last_reload_successful\S* 0$/m);

  files.present(valid);
  assert.equal(await node.target!.reload(), reloaded);
  await hasFindings(node);
  assert.match(await page(node, '/metrics'), /^tnatsd_config_last_reload_successful\S* 1$/m);

  files.present(expired);
  assert.match(
    await node.target!.reload(),
    /^Failed .*cert\.pem" for clients expired at .*Renew it$/,
  );
  await hasFindings(node, 'reload_failed');
  await (await enter(node, ca)).close();
});

test('-t and --test_reload fail for an expired certificate, and for a ca_file without a valid authority', (t) => {
  const [ca, old, next] = [authority('ca'), tlsFiles(t), tlsFiles(t)];
  const [oldFile, nextFile] = [old, next].map(({ folder, block }) => {
    writeFileSync(join(folder, 'server.conf'), block);
    return join(folder, 'server.conf');
  });
  const check = (file: string, ...more: string[]): string => {
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', file, ...more];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    return `${status} ${stderr}`;
  };
  old.present(issue(ca, -1));
  old.trust(authority('expired', -1));
  next.present(issue(ca, 90));
  next.trust(authority('expired', -1), ca);
  assert.match(check(oldFile!), /^1 .*cert\.pem" for clients expired at .*\n.*all authorities in/);
  assert.match(check(nextFile!, '--test_reload', oldFile!), /^1 .*for clients expired at/);
  assert.match(check(oldFile!, '--test_reload', nextFile!), /^0 .*can be reloaded/s);
  const from = (notBeforeMs: number) =>
    makeCertificate({ name: 'server', issuer: ca, notBeforeMs, notAfterMs: notBeforeMs + dayMs });
  next.present(from(Date.now() + dayMs));
  assert.match(check(nextFile!), /^1 .*for clients is not valid before /);
  next.present(from(Date.now() + 60_000));
  assert.match(check(nextFile!), /^0 /);
});
