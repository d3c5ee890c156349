/** OCSP between servers: certificates in files, a responder that answers for them, and what nats-server and tnatsd both do. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { LineClient } from '../cluster/line-client.ts';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { pause, until } from '../patience.ts';
import { type Holder, makeAnswer, makeCertificate } from './authority.ts';
import { TestResponder } from './responder.ts';

export type Name = 'a' | 'b';

export interface Scene {
  readonly folder: string;
  readonly holders: Record<Name, Holder>;
  readonly responder: TestResponder;
  readonly revoked: Set<Name>;
  /** How the responder behaves. */
  readonly mood: { delayMs: number; isDown: boolean };
  /** The tls block of one of the two, with `extra` in it. */
  tls(name: Name, extra?: string): string;
  pin(name: Name): string;
}

export async function setScene(t: TestContext, mustStaple = false): Promise<Scene> {
  const folder = mkdtempSync(join(tmpdir(), 'ocsp-'));
  const revoked = new Set<Name>();
  const mood = { delayMs: 0, isDown: false };
  const responder = await TestResponder.open((request, response) => {
    const name = request.url?.split('/')[1] as Name;
    const status = revoked.has(name) ? 'revoked' : 'good';
    const answer = makeAnswer(holders[name].certificate, ca, { status });
    void pause(mood.delayMs).then(() => response.writeHead(mood.isDown ? 500 : 200).end(answer));
  });
  t.after(async () => {
    await responder.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });
  const ca = makeCertificate({ name: 'ca', ca: true });
  writeFileSync(join(folder, 'ca.pem'), ca.certPem);
  const issue = (name: Name): Holder => {
    const ocspUrls = [`${responder.url}/${name}`];
    const holder = makeCertificate({ name, issuer: ca, ocspUrls, mustStaple });
    writeFileSync(join(folder, `${name}.pem`), holder.certPem);
    writeFileSync(join(folder, `${name}.key`), holder.keyPem);
    return holder;
  };
  const holders = { a: issue('a'), b: issue('b') };
  const tls = (name: Name, extra = ''): string =>
    `tls { cert_file: "${folder}/${name}.pem", key_file: "${folder}/${name}.key"
      ca_file: "${folder}/ca.pem", timeout: 10, ${extra} }`;
  const pin = (name: Name): string => {
    const key = holders[name].certificate.x509.publicKey.export({ type: 'spki', format: 'der' });
    return createHash('sha256').update(key).digest('hex');
  };
  return { folder, holders, responder, revoked, mood, tls, pin };
}

export const monitored = 'http: "127.0.0.1:-1"\n';

export async function start(t: TestContext, kind: TargetKind, text: string): Promise<Target> {
  const target = await startTarget(kind, { text: monitored + text });
  t.after(() => target.stop());
  return target;
}

export async function page<Page>(target: Target, path: string): Promise<Page> {
  const response = await fetch(`${target.ports.monitoring![0]}${path}`);
  return (await response.json()) as Page;
}

export const leafCount = async (target: Target): Promise<number> =>
  (await page<{ leafnodes: number }>(target, '/leafz')).leafnodes;

export const logs = (target: Target, line: RegExp): Promise<string> =>
  until(
    () => target.log(),
    (log) => line.test(log),
  );

interface Varz {
  leaf: { tls_ocsp_peer_verify?: true; remotes?: { tls_ocsp_peer_verify?: true }[] };
  ocsp_peer_cache?: { cache_hits?: number; cached_revoked_responses?: number };
}

export const ways = ['TLS', 'TLS first', 'WebSocket'] as const;
type Way = (typeof ways)[number];

/** The hub has certificate `a`, the leaf node `b`. */
export async function leafConfigs(scene: Scene, way: Way) {
  const [port, web] = [await freePort(), await freePort()];
  const first = way === 'TLS first' ? 'handshake_first: true,' : '';
  const url = way === 'WebSocket' ? `wss://127.0.0.1:${web}` : `tls://127.0.0.1:${port}`;
  const hub = (extra = ''): string => {
    const tls = scene.tls('a', `verify: true, ${first} ${extra}`);
    if (way !== 'WebSocket') return `leafnodes { listen: "127.0.0.1:${port}", ${tls} }\n`;
    return `leafnodes { listen: "127.0.0.1:${port}" }, websocket { listen: "127.0.0.1:${web}", ${tls} }\n`;
  };
  const leaf = (extra = ''): string =>
    `leafnodes { reconnect: 1, remotes: [{ url: "${url}", ${scene.tls('b', first + extra)} }] }\n`;
  return { hub, leaf };
}

const withSystem = 'accounts { SYS { users: [{ user: s, password: s }] } }, system_account: SYS\n';
const checks = 'ocsp_peer: true';

type Scenario = (t: TestContext, kind: TargetKind) => Promise<void>;
export const scenarios = new Map<string, Scenario>();

for (const way of ways) {
  for (const judge of ['hub', 'leaf node']) {
    scenarios.set(
      `${way}: the ${judge} refuses a revoked peer, and takes a good one`,
      async (t, kind) => {
        const scene = await setScene(t);
        const isHub = judge === 'hub';
        scene.revoked.add(isHub ? 'b' : 'a');
        const configs = await leafConfigs(scene, way);
        const uncached = 'ocsp_cache: false';
        const hub = await start(t, kind, configs.hub(isHub ? checks : '') + uncached);
        const leaf = await start(t, kind, configs.leaf(isHub ? '' : checks) + uncached);
        if (isHub) await logs(hub, /handshake error.*: client not OCSP valid/);
        else await logs(leaf, /handshake error.*: server not OCSP valid/);
        assert.equal(await leafCount(hub), 0);
        scene.revoked.clear();
        await until(() => leafCount(hub));
      },
    );
  }
}

scenarios.set(
  'the hub tells the system account, caches the answer, and shows both in /varz',
  async (t, kind) => {
    const scene = await setScene(t);
    scene.revoked.add('b');
    const configs = await leafConfigs(scene, 'TLS');
    const hub = await start(t, kind, configs.hub(checks) + withSystem);
    const watcher = await LineClient.login(hub.clientPort, { user: 's', pass: 's' });
    t.after(() => watcher.end());
    await watcher.flush('SUB $SYS.SERVER.*.OCSP.> 1\r\n');
    const leaf = await start(t, kind, configs.leaf(checks));
    await watcher.until(
      /OCSP\.PEER\.LINK\.INVALID .*\r\n.*"Invalid OCSP response status: revoked"/,
    );
    await watcher.until(
      /OCSP\.PEER\.CONN\.REJECT .*\r\n.*"kind":"Leafnode".*"client not OCSP valid"/,
    );
    const varz = await until(
      () => page<Varz>(hub, '/varz'),
      ({ ocsp_peer_cache: cache }) => (cache?.cache_hits ?? 0) > 0,
    );
    assert.equal(varz.ocsp_peer_cache?.cached_revoked_responses, 1);
    assert.equal(varz.leaf.tls_ocsp_peer_verify, true);
    assert.equal((await page<Varz>(leaf, '/varz')).leaf.remotes?.[0]?.tls_ocsp_peer_verify, true);
    assert.equal(scene.responder.requests.filter((line) => line.includes(' /b/')).length, 1);
  },
);

scenarios.set('ocsp_peer of the hub needs verify', async (t, kind) => {
  const scene = await setScene(t);
  const text = `leafnodes { listen: "127.0.0.1:${await freePort()}", ${scene.tls('a', checks)} }`;
  await assert.rejects(start(t, kind, text), /requires TLS verify \(mTLS\)/);
});

for (const kind of ['route', 'gateway'] as const) {
  scenarios.set(
    `with certificates that must be stapled, a ${kind} of a revoked server is refused`,
    async (t, server) => {
      const scene = await setScene(t, true);
      scene.revoked.add('b');
      const text = await linkConfigs(kind);
      const a = await start(t, server, text('a', scene.tls('a')));
      await start(t, server, text('b', scene.tls('b')));
      await logs(a, /handshake error.*(not OCSP valid|bad status for OCSP Staple)/);
      assert.equal(await linkCount(a), 0);
    },
  );
}

/** Two servers that dial each other. `ofRemote` is the tls block of the other gateway. */
export async function linkConfigs(kind: 'route' | 'gateway') {
  const ports = { a: await freePort(), b: await freePort() };
  return (name: Name, tls: string, ofRemote = ''): string => {
    const other = name === 'a' ? 'b' : 'a';
    const [listen, url] = [`"127.0.0.1:${ports[name]}"`, `"tls://127.0.0.1:${ports[other]}"`];
    if (kind === 'route')
      return `cluster { name: C, listen: ${listen}, routes: [${url}], ${tls} }\n`;
    return `gateway { name: ${name}, listen: ${listen}, ${tls}
      gateways: [{ name: ${other}, url: ${url}, ${ofRemote} }] }\n`;
  };
}

/** Routes, and gateways in both directions. */
export async function linkCount(target: Target): Promise<number> {
  const { num_routes: routes } = await page<{ num_routes: number }>(target, '/routez');
  const gateways = await page<Record<string, object | undefined>>(target, '/gatewayz');
  const { outbound_gateways: outbound = {}, inbound_gateways: inbound = {} } = gateways;
  return routes + Object.keys(outbound).length + Object.keys(inbound).length;
}
