import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newAccountClaims } from '../auth/jwt/account-claims.ts';
import { emptyAccount } from '../options/rows/account-rows.ts';
import { silentLogger } from '../platform/logger.ts';
import { simPlatform } from '../platform/sim/sim.ts';
import { workTurns } from '../platform/work-turns.ts';
import type { AccountSpec } from './account-spec.ts';
import { Accounts } from './accounts.ts';
import { ClaimAccounts } from './claim-accounts.ts';

/** Here a JWT is words: the account, whom it imports from or `-`, and `exports` if it does. */
function world() {
  const { clock, timers, random, time } = simPlatform(1, { buffer: Buffer.alloc(64) } as never);
  const accounts = new Accounts({ clock, timers, random, sublistCache: true });
  const claims = new ClaimAccounts({
    accounts,
    clock,
    timers,
    turns: workTurns(time),
    logger: silentLogger,
    fetchJwt: async (name) => `${name} -`,
    verify: (jwt, name) => ({ ...newAccountClaims(name), name: jwt }),
    specOf: ({ name }) => specOf(name),
    onUpdated() {},
    onExpired() {},
    async settled() {},
  });
  return { accounts, claims, time };
}

function specOf(jwt: string): AccountSpec {
  const [name = '', account = '-', exports] = jwt.split(' ');
  const spec: AccountSpec = emptyAccount(name);
  if (account !== '-')
    spec.streamImports.push({ account, subject: 's', prefix: '', to: '', allowTrace: false });
  if (exports)
    spec.streamExports.push({ subject: 's', accounts: undefined, accountTokenPosition: 0 });
  return spec;
}

test('an account that is fetched costs no look at all others', async (t) => {
  const { accounts, claims } = world();
  const all = t.mock.method(accounts, 'all');
  for (let n = 0; n < 10; n++) assert.ok(await claims.fetch(`A${n}`));
  assert.equal(all.mock.callCount(), 0);
});

test('importers follow their exporter, and only while they import from it', async (t) => {
  const { accounts, claims } = world();
  const importer = await claims.update('I', 'I E');
  assert.deepEqual([importer.incomplete, importer.streamImports.length], [true, 0]);
  await claims.update('E', 'E - exports');
  assert.deepEqual([importer.incomplete, importer.streamImports.length], [false, 1]);
  await claims.update('E', 'E -');
  assert.equal(importer.streamImports.length, 0);
  await claims.update('I', 'I -');
  const configure = t.mock.method(accounts, 'configure');
  await claims.update('E', 'E - exports');
  const built = configure.mock.calls.flatMap(({ arguments: [specs] }) =>
    specs.map(({ name }) => name),
  );
  assert.deepEqual(built, ['E']);
});

test('many importers follow in pieces, and the update is done when all have', async (t) => {
  const { accounts, claims, time } = world();
  await claims.update('E', 'E - exports');
  for (let n = 0; n < 500; n++) await claims.update(`I${n}`, `I${n} E`);
  const configure = t.mock.method(accounts, 'configure');
  await time.runUntil(claims.update('E', 'E -'));
  assert.ok(configure.mock.calls.every(({ arguments: [specs] }) => specs.length <= 128));
  assert.ok([...accounts.all()].every(({ streamImports }) => streamImports.length === 0));
});
