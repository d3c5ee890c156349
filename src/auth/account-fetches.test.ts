import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AccountFetches, accountFetchesMax } from './account-fetches.ts';
import type { UserAccount } from './claimed-user.ts';
import { newAccountClaims } from './jwt/account-claims.ts';
import { waitingLoginsMax } from './login-queue.ts';

const stays = () => false;

function accountOf(name: string): UserAccount {
  return { name, claims: newAccountClaims(name), expired: false, spec: undefined };
}

/** All places are taken, and the resolver responds when the test says so. */
function crowded() {
  const known = accountOf('known');
  const asked = new Map<string, (found: UserAccount | undefined) => void>();
  const fetches = new AccountFetches({
    get: (name) => (name === known.name ? known : undefined),
    lookup: (name) => (name === known.name ? known : new Promise((end) => asked.set(name, end))),
  });
  const first = Array.from({ length: accountFetchesMax }, (_, i) =>
    fetches.lookup(`A${i}`, 'fleet', stays),
  );
  return { fetches, asked, first, known };
}

test('addresses take turns for a place, and no account is fetched for a client that has left', async () => {
  const { fetches, asked } = crowded();
  void fetches.lookup('left', 'fleet', () => true);
  void fetches.lookup('late', 'fleet', stays);
  void fetches.lookup('other', 'elsewhere', stays);
  assert.equal(asked.size, accountFetchesMax);
  for (const name of ['A0', 'A1']) asked.get(name)!(accountOf(name));
  await nextTurn();
  assert.deepEqual([...asked.keys()].slice(accountFetchesMax), ['other', 'late']);
});

test('a full queue tells a login to try again, but not one whose account is known', async () => {
  const { fetches, known } = crowded();
  for (let i = 0; i < waitingLoginsMax; i++) void fetches.lookup(`B${i}`, 'fleet', stays);
  assert.equal(await fetches.lookup('one more', 'fleet', stays), 'busy');
  assert.equal(fetches.lookup('known', 'fleet', stays), known);
});

test('a fetch that fails while others wait is not taken for a missing account', async () => {
  const { fetches, asked, first } = crowded();
  const waited = fetches.lookup('late', 'fleet', stays);
  asked.get('A0')!(undefined);
  assert.equal(await first[0], 'busy');
  asked.get('late')!(undefined);
  assert.equal(await waited, 'busy');
});
