/** The ways in which a user gets its permissions and reaches the streams, all on simulated time. */
import { decode, encodeAuthorizationResponse, encodeOperator, encodeUser } from '@nats-io/jwt';
import { createAccount } from '@nats-io/nkeys';
import { accountJwt, userJwt } from '../auth-matrix/operator-jwts.ts';
import { keyPairOf, publicKeyOf } from '../conformance/keys.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { superCluster } from '../replication/steps/super-cluster.ts';
import { accountsWith, User } from './world.ts';

/** As a JWT has them. */
export type Rules = Record<'pub' | 'sub', { allow: string[]; deny: string[] }>;

export interface Setting {
  readonly cluster: SimJsCluster;
  readonly admin: User;
  readonly user: User;
  /** If it is there, the user may do everything until it is called. */
  readonly restrict?: () => Promise<void>;
}

const textOf = ({ pub, sub }: Rules): string =>
  `publish: ${JSON.stringify(pub)}, subscribe: ${JSON.stringify(sub)}`;

function settingOf(cluster: SimJsCluster): Setting {
  const user = new User(cluster, 'app', cluster.running.at(-1));
  return { cluster, admin: new User(cluster, 'a'), user };
}

export const settings: Readonly<Record<string, (rules: Rules) => Promise<Setting>>> = {
  async 'from the configuration'(rules) {
    return settingOf(await SimJsCluster.alone({ accounts: accountsWith({ app: textOf(rules) }) }));
  },

  async 'after a reload'(rules) {
    const cluster = await SimJsCluster.alone({ accounts: accountsWith({ app: 'publish: ">"' }) });
    const node = cluster.node('n1');
    const restrict = (): Promise<void> => {
      node.config = node.config.replace('publish: ">"', () => textOf(rules));
      return node.reload();
    };
    return { ...settingOf(cluster), restrict };
  },

  async 'across a gateway'(rules) {
    const cluster = superCluster({ accounts: accountsWith({ app: textOf(rules) }) });
    await cluster.startAll();
    await cluster.metaLeader();
    await cluster.sleep(3000);
    return settingOf(cluster);
  },

  async 'from a JWT'(rules) {
    const limits = { disk_storage: -1, mem_storage: -1, streams: -1, consumer: -1 };
    const cluster = await SimJsCluster.alone({
      accounts: `operator: ${await encodeOperator('O', keyPairOf('operator-o'))}
      system_account: ${publicKeyOf('account-s')}
      resolver: MEMORY
      resolver_preload {
        ${publicKeyOf('account-a')}: ${await accountJwt('account-a', {}, { limits })}
        ${publicKeyOf('account-s')}: ${await accountJwt('account-s')}
      }`,
    });
    const as = async (name: string, claims: object): Promise<User> =>
      new User(cluster, name, undefined, await userJwt(name, { ...claims, bearer_token: true }));
    return { cluster, admin: await as('a', {}), user: await as('app', rules) };
  },

  async 'from a callout'(rules) {
    const issuer = createAccount();
    const cluster = await SimJsCluster.alone({
      accounts: `authorization { users: [{ user: a, password: a }]
        auth_callout { issuer: ${issuer.getPublicKey()}, auth_users: [a] } }`,
    });
    const admin = new User(cluster, 'a');
    const requests = admin.collect('$SYS.REQ.USER.AUTH');
    await admin.flush();
    const user = new User(cluster, 'app');
    await cluster.sleep(100);
    const { payload, reply } = requests[0]!;
    const { nats } = decode<{ user_nkey: string; server_id: { id: string } }>(String(payload));
    const jwt = await encodeUser('app', nats.user_nkey!, issuer, rules, { aud: '$G' });
    admin.publish(
      reply,
      await encodeAuthorizationResponse(nats.user_nkey!, nats.server_id!.id, issuer, { jwt }, {}),
    );
    await user.flush();
    return { cluster, admin, user };
  },
};
