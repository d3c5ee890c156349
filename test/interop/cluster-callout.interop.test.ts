/** An authorization service that is connected to another server of the cluster than who logs in. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAccount } from '@nats-io/nkeys';
import { connect } from '@nats-io/transport-node';
import { CalloutService, outcome, outcomes } from '../auth/callout-service.ts';
import { startCluster } from '../cluster/mixed.ts';
import type { TargetKind } from '../conformance/target.ts';
import { eventually } from '../patience.ts';

const mixtures: readonly (readonly TargetKind[])[] = [
  ['nats-server', 'nats-server'],
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
  ['tnatsd', 'tnatsd'],
];

/** Subscriptions of an account cross a route in order, so when a later one works, that of the service works too. */
async function untilSubscriptionsArrive(fromPort: number, toPort: number): Promise<void> {
  const logIn = (port: number) => connect({ port, user: 'auth', pass: 'auth' });
  const [from, to] = [await logIn(fromPort), await logIn(toPort)];
  from.subscribe('later', { callback: (_error, msg) => void msg.respond() });
  await eventually('the subscription', () => to.request('later').catch(() => false));
  await Promise.all([from.close(), to.close()]);
}

for (const kinds of mixtures) {
  test(`${kinds[0]} asks a service behind ${kinds[1]}`, { timeout: 60_000 }, async (t) => {
    const issuer = createAccount();
    const nodes = await startCluster(
      t,
      kinds,
      `accounts { AUTH { users [ { user: auth, password: auth } ] }, APP {}, SYS {} }
       system_account: SYS
       authorization { timeout: 15
         auth_callout { issuer: ${issuer.getPublicKey()}, account: AUTH, auth_users: [auth] } }`,
    );
    const [port = 0, other = 0] = nodes.map(({ target }) => target.clientPort);
    const service = await CalloutService.start(
      { port: other, user: 'auth', pass: 'auth' },
      { issuer },
    );
    await untilSubscriptionsArrive(other, port);
    for (const user of ['ok', 'nameless', 'error', 'otherserver', 'otherissuer', 'wrongtype']) {
      assert.equal(await outcome(port, { user, pass: 'p' }), outcomes[user], user);
    }
    await service.close();
  });
}
