import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AuthRequest } from '../../auth/auth-user.ts';
import type { CalloutQuestion } from '../../auth/delegation.ts';
import { waitingLoginsMax } from '../../auth/login-queue.ts';
import { noCredentials } from '../../auth/test-support/no-credentials.ts';
import { nodePlatform } from '../../platform/node/node.ts';
import { createIdentity } from '../identity.ts';
import { AuthCallouts, type AuthCalloutsHost } from './auth-callouts.ts';
import { windowMin } from './callout-window.ts';

test('only so many questions are open', async () => {
  const { clock, timers, scheduler, random } = nodePlatform();
  let lookups = 0;
  let release = (_account: undefined): void => {};
  const answer = new Promise<undefined>((resolve) => {
    release = resolve;
  });
  const host = {
    clock,
    timers,
    scheduler,
    random,
    identity: createIdentity(random),
    accounts: {
      lookup: () => {
        lookups++;
        return answer;
      },
    },
    logger: { warn() {}, debug() {} },
  } as unknown as AuthCalloutsHost;
  const callouts = new AuthCallouts(host, () => undefined);
  const request = { ...noCredentials, connectionType: 'STANDARD' } as unknown as AuthRequest;
  const question: CalloutQuestion = {
    terms: {
      operatorMode: false,
      account: 'A',
      issuer: '',
      xkey: '',
      authUsers: [],
      allowedAccounts: [],
    },
    request,
    trustedProxy: false,
    sentinel: undefined,
    isGone: () => false,
  };
  const open = Array.from({ length: windowMin + waitingLoginsMax }, () => callouts.ask(question));
  assert.deepEqual(await callouts.ask(question), { ok: false, reason: 'busy' });
  assert.equal(lookups, windowMin);
  release(undefined);
  for (const one of await Promise.all(open)) assert.equal(one.ok, false);
  assert.equal(lookups, open.length);
  // There is room again.
  assert.deepEqual(await callouts.ask(question), { ok: false, reason: 'authorization' });
});
