/** A small OpenID Connect provider on 127.0.0.1 whose tokens and faults a test chooses, and servers that trust it. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type ConnectionOptions, connect, type NatsConnection } from '@nats-io/transport-node';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import type { Json } from '../../src/base/foreign-json.ts';
import { certsDir, startTarget, type Target, type TargetConfig } from '../conformance/target.ts';
import { eventually, patienceMs } from '../patience.ts';

export const refused = 'Authorization Violation';

export const pem = (name: string): string => join(certsDir, `${name}.pem`);

export class Issuer {
  url = '';
  key = new SigningKey('first');
  /** The path and the Authorization header of each request. */
  readonly requests: [string, string | undefined][] = [];
  /** Responds in the place of the provider. */
  fault: RequestListener | undefined;

  static async start(t: TestContext, { secure = false } = {}): Promise<Issuer> {
    const issuer = new Issuer();
    const tls = { cert: readFileSync(pem('server')), key: readFileSync(pem('server-key')) };
    const server = secure ? createSecureServer(tls, issuer.serve) : createServer(issuer.serve);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close().closeAllConnections());
    issuer.url = `${secure ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return issuer;
  }

  token(claims: Json = {}): string {
    const exp = Math.floor(Date.now() / 1000) + 3600;
    return this.key.sign({ iss: this.url, aud: 'nats', sub: 'alice', exp, ...claims });
  }

  /** The `oidc` block for this provider. */
  config(rules = '{}', more = ''): string {
    return `oidc { issuer: "${this.url}", audience: nats, rules: [${rules}]\n${more}\n}\n`;
  }

  readonly serve: RequestListener = (request, response) => {
    this.requests.push([request.url ?? '', request.headers.authorization]);
    if (this.fault !== undefined) return this.fault(request, response);
    const discovery = { issuer: this.url, jwks_uri: `${this.url}/keys` };
    response.end(JSON.stringify(request.url === '/keys' ? { keys: [this.key.jwk] } : discovery));
  };
}

/** A process with a monitoring port. */
export async function startServer(
  t: TestContext,
  config: string | Pick<TargetConfig, 'text' | 'env'>,
  ...flags: string[]
): Promise<Target> {
  const { text, env = {} } = typeof config === 'string' ? { text: config } : config;
  const server = await startTarget('tnatsd', {
    text,
    env,
    flags: ['-a', '127.0.0.1', '-p', '-1', '-m', '-1', ...flags],
  });
  t.after(() => server.stop());
  // The file with the ports can be there before the log has arrived, and only the log has this address.
  if (text.includes('http_api'))
    await eventually('the HTTP API', () => server.log().includes('Server is ready'));
  return server;
}

export async function page({ ports }: Target, path: string): Promise<string> {
  return (await fetch(`${ports.monitoring?.[0]}${path}`)).text();
}

export async function findingsOf(server: Target): Promise<{ kind: string; cause: string }[]> {
  return JSON.parse(await page(server, '/findings')).findings;
}

export async function logIn(
  t: TestContext,
  { clientPort }: Target,
  options: ConnectionOptions,
): Promise<NatsConnection> {
  const servers = `127.0.0.1:${clientPort}`;
  const nc = await connect({ servers, reconnect: false, timeout: patienceMs, ...options });
  t.after(() => nc.close());
  return nc;
}

/** As `user@account`. */
export async function whoIs(nc: NatsConnection): Promise<string> {
  const response = await nc.request('$SYS.REQ.USER.INFO', '', { timeout: patienceMs });
  const { user, account } = response.json<{ data: { user: string; account: string } }>().data;
  return `${user}@${account}`;
}

/** Fills with the subjects that arrive. */
export async function listen(nc: NatsConnection, subject: string): Promise<string[]> {
  const subjects: string[] = [];
  nc.subscribe(subject, {
    callback: (error, msg) => void subjects.push(error ? error.message : msg.subject),
  });
  await nc.flush();
  return subjects;
}
