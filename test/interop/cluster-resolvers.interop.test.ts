/** Account JWTs in mixed clusters: every server stores an update, gets what it missed, and lends to caches. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { createAccount } from '@nats-io/jwt';
import { until } from '../cluster/mixed.ts';
import type { TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { accountJwt, type Keys, makeTrust, type Trust } from '../resolver/world.ts';
import { ask, type Running, startResolver, updateOf } from './resolver-scenarios.ts';

const mixtures: readonly [TargetKind, TargetKind][] = [
  ['nats-server', 'nats-server'],
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
  ['tnatsd', 'tnatsd'],
];

interface Member extends Running {
  readonly dir: string;
  has(account: Keys): boolean;
}

/** Starts members one by one; each knows those before it. */
function cluster(t: TestContext, trust: Trust) {
  const urls: string[] = [];
  return async (kind: TargetKind, type: 'full' | 'cache'): Promise<Member> => {
    const dir = mkdtempSync(join(tmpdir(), 'tnatsd-resolver-'));
    const port = await freePort();
    const routes = JSON.stringify(urls);
    const block = `cluster { name: C, listen: "127.0.0.1:${port}", routes: ${routes} }`;
    urls.push(`nats-route://127.0.0.1:${port}`);
    const times = type === 'full' ? 'interval: "1s"' : 'ttl: "1h"';
    const running = await startResolver(
      kind,
      trust,
      `{ type: ${type}, dir: "${dir}", timeout: "1s", ${times} }`,
      `server_name: n${urls.length}\n${block}`,
    );
    t.after(async () => {
      await running.stop();
      rmSync(dir, { recursive: true, force: true });
    });
    const fileOf = (account: Keys): string => join(dir, `${account.getPublicKey()}.jwt`);
    return { ...running, dir, has: (account) => existsSync(fileOf(account)) };
  };
}

async function joined(member: Running, servers: number): Promise<void> {
  await until(
    () => ask(member, '$SYS.REQ.SERVER.PING.IDZ', '', true),
    (answers) => answers.length >= servers,
  );
}

for (const [one, other] of mixtures) {
  test(`${one} and ${other} share account JWTs`, { timeout: 60_000 }, async (t) => {
    const trust = await makeTrust();
    const start = cluster(t, trust);
    const [early, late] = [createAccount(), createAccount()];
    const a = await start(one, 'full');
    await ask(a, updateOf(early), await accountJwt(early, trust.signing));
    const b = await start(other, 'full');
    await joined(a, 2);
    const answers = await ask(a, updateOf(late), await accountJwt(late, trust.signing), true, 2);
    assert.equal(answers.filter((answer) => answer.includes('"code":200')).length, 2);
    assert.deepEqual([a.has(late), b.has(late)], [true, true]);
    await until(
      async () => b.has(early),
      (has) => has,
    );
    const cache = await start(one, 'cache');
    await joined(cache, 3);
    const client = await cache.enter(early);
    assert.equal(cache.has(early), true);
    await client.close();
  });
}
