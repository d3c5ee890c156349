/** Simulated servers whose account A has the user `a`, who may do everything, and users with the given permissions. */
import assert from 'node:assert/strict';
import { JsClient, type Json, type Received } from '../replication/harness/js-client.ts';
import type { JsCluster, JsNode } from '../replication/harness/js-cluster.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';

/** The contents of `permissions`, by user name. */
export type Users = Readonly<Record<string, string>>;

export function accountsWith(users: Users, more = ''): string {
  const entries = Object.entries(users).map(
    ([name, rules]) => `{ user: "${name}", password: "${name}", permissions: { ${rules} } }`,
  );
  return `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }, ${entries.join(', ')}]\n${more} }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS`;
}

let clientCount = 0;

/** A client with an inbox as long as those of the official ones. `seen` has all bytes that it has got. */
export class User extends JsClient {
  readonly inbox: string;
  readonly seen: string[];

  /** With a `jwt`, which must be a bearer token, it logs in with that. */
  constructor(cluster: JsCluster, name: string, node: JsNode = cluster.running[0]!, jwt?: string) {
    const token = `${++clientCount}`.padStart(22, 'x');
    const seen: string[] = [];
    super(
      cluster.time,
      (handler) => {
        const wire = node.dial({
          onBytes(bytes) {
            seen.push(bytes.latin1Slice());
            handler.onBytes(bytes);
          },
          onClose: () => handler.onClose(),
        });
        if (jwt === undefined) return wire;
        const withJwt = (bytes: Buffer): Buffer =>
          Buffer.from(bytes.latin1Slice().replace(/^CONNECT \{/, `$&"jwt":"${jwt}",`), 'latin1');
        const write = wire.write.bind(wire);
        return Object.assign(wire, { write: (bytes: Buffer) => write(withJwt(bytes)) });
      },
      token,
      name,
    );
    this.inbox = `_INBOX.${token}`;
    this.seen = seen;
  }

  /** The lines with `-ERR` so far. */
  get errors(): string[] {
    return this.peer.problems;
  }

  /** Creates a durable consumer, and resolves with the response. */
  tryConsumer(stream: string, name: string, more: object = {}): Promise<Json> {
    const config = { durable_name: name, ack_policy: 'explicit', ...more };
    return this.tryApi(`CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
  }

  async consumer(stream: string, name: string, more: object = {}): Promise<void> {
    assert.equal((await this.tryConsumer(stream, name, more)).error, undefined);
  }

  /** The first message or status that a pull gets. */
  next(stream: string, consumer: string): Promise<Received | undefined> {
    return this.request(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`, { expires: 5e8 });
  }
}

export async function startWorld(
  users: Users,
  servers = 1,
): Promise<{ cluster: SimJsCluster; admin: User; as: (name: string, node?: JsNode) => User }> {
  const options = { accounts: accountsWith(users), servers };
  const cluster = await (servers === 1 ? SimJsCluster.alone(options) : SimJsCluster.start(options));
  const as = (name: string, node?: JsNode): User => new User(cluster, name, node);
  return { cluster, admin: as('a'), as };
}

/** For a JSON response, or a message with a status. */
export function assertRefused(response: Json, reason: RegExp = /permission denied/): void {
  if (typeof response?.header === 'string') {
    assert.match(response.header, /^NATS\/1\.0 403 permission denied: /);
    assert.match(response.header, reason);
  } else {
    assert.equal(response?.error?.code, 403, JSON.stringify(response));
    assert.match(response.error.description, reason);
  }
}

export const textOf = (message: Received | undefined): string => String(message?.payload);
