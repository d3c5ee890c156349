/** Connects the official client with the settings of a context. */
import {
  type Authenticator,
  type ConnectionOptions,
  connect,
  credsAuthenticator,
  jwtAuthenticator,
  type NatsConnection,
  nkeyAuthenticator,
  tokenAuthenticator,
  usernamePasswordAuthenticator,
  wsconnect,
} from '@nats-io/transport-node';
import { errorText } from '../../base/error-text.ts';
import { type Json, textOf } from '../../base/foreign-json.ts';
import { nscProfile, secretFile, secretText } from './context-secrets.ts';
import { connectThrough, parseProxy } from './socks-transport.ts';

/** Tries the servers in their order. The connection does not reconnect, because a transfer cannot go on after a gap. */
export async function connectContext(given: Json, timeoutMs: number): Promise<NatsConnection> {
  if (given.windows_cert_store)
    throw new Error(
      '"windows_cert_store" is not supported: export the certificate, and set "cert" and "key"',
    );
  const proxy = given.socks_proxy ? parseProxy(textOf(given.socks_proxy)) : undefined;
  const profile = given.nsc ? await nscProfile(textOf(given.nsc)) : undefined;
  const settings = { ...given, creds: given.creds || profile?.creds };
  const addresses = textOf(given.url) || profile?.url || '127.0.0.1';
  const failures: string[] = [];
  for (const url of addresses.split(',').map(parseAddress)) {
    const options = await optionsFor(url, settings, timeoutMs);
    if (proxy && isWebSocket(url))
      throw new Error('a WebSocket address takes no proxy: use the client port instead');
    try {
      if (proxy) return await connectThrough(proxy, options);
      return await (isWebSocket(url) ? wsconnect(options) : connect(options));
    } catch (error) {
      failures.push(
        `${url.port || isWebSocket(url) ? url.host : `${url.host}:4222`} (${errorText(error)})`,
      );
    }
  }
  throw new Error(`cannot connect to ${failures.join(' or ')}: check the address and the login`);
}

const isWebSocket = (url: URL): boolean => url.protocol.startsWith('ws');

function parseAddress(address: string): URL {
  const text = address.includes('://') ? address.trim() : `nats://${address.trim()}`;
  if (!URL.canParse(text)) throw new Error('"url" is invalid: write it as nats://host:4222');
  return new URL(text);
}

async function optionsFor(url: URL, settings: Json, timeout: number): Promise<ConnectionOptions> {
  const tls = await tlsOf(url, settings);
  return {
    name: 'tnatsd',
    servers: isWebSocket(url) ? url.origin + url.pathname : url.host,
    authenticator: await loginsOf(url, settings),
    inboxPrefix: textOf(settings.inbox_prefix) || '_INBOX',
    reconnect: false,
    // Node then resolves the name, which includes the hosts file and the search domains.
    resolve: false,
    timeout,
    ...(tls && { tls }),
  };
}

async function tlsOf(url: URL, settings: Json): Promise<object | undefined> {
  const tls: Json = {};
  for (const field of ['ca', 'cert', 'key']) {
    const path = textOf(settings[field]);
    if (path !== '') tls[field] = (await secretFile(path)).toString();
  }
  if (settings.tls_first === true) tls.handshakeFirst = true;
  if (url.protocol !== 'tls:' && Object.keys(tls).length === 0) return undefined;
  if (isWebSocket(url))
    throw new Error('a WebSocket address takes no TLS settings: use the client port instead');
  // Without this, the certificate of an IP address would be checked against "localhost".
  tls.host = url.hostname.replace(/^\[|\]$/g, '');
  return tls;
}

async function loginsOf(url: URL, settings: Json): Promise<Authenticator[]> {
  const [name, password] = [decodeURIComponent(url.username), decodeURIComponent(url.password)];
  const token = await secretText(textOf(settings.token));
  return [
    await userOf(settings),
    token ? tokenAuthenticator(token) : undefined,
    name && password ? usernamePasswordAuthenticator(name, password) : undefined,
    name && !password ? tokenAuthenticator(name) : undefined,
  ].filter((one) => one !== undefined);
}

async function userOf(settings: Json): Promise<Authenticator | undefined> {
  const { user, password, creds, nkey, user_jwt, user_seed } = settings;
  if (user) return usernamePasswordAuthenticator(textOf(user), await secretText(textOf(password)));
  if (creds) return credsAuthenticator(await secretFile(textOf(creds)));
  if (nkey) return nkeyAuthenticator(seedIn((await secretFile(textOf(nkey))).toString(), 'nkey'));
  if (!user_jwt) return undefined;
  const seed = user_seed ? seedIn(await secretText(textOf(user_seed)), 'user_seed') : undefined;
  return jwtAuthenticator(await secretText(textOf(user_jwt)), seed);
}

function seedIn(text: string, field: string): Buffer {
  const [seed] = /\bSU[A-Z2-7]{56}\b/.exec(text) ?? [];
  if (seed === undefined) throw new Error(`"${field}" has no seed of a user, which begins with SU`);
  return Buffer.from(seed);
}
