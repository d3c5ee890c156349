/** The question who a connection is, in the words of its CONNECT and of how it came in. */
import type { AuthRequest, ClientDescription, ConnectionType } from '../auth/auth-user.ts';
import type { Authenticator } from '../auth/users.ts';
import { goQuote } from '../base/go-quote.ts';
import { clientCertificate } from '../transport/tls/certificate-identities.ts';
import { clientTypeOf } from './client-info.ts';
import { type Connection, connectionKinds } from './connection.ts';

const connectionTypes = {
  nats: 'STANDARD',
  websocket: 'WEBSOCKET',
  mqtt: 'MQTT',
  http: 'HTTP',
  'in-process': 'IN_PROCESS',
} as const satisfies Record<Connection['transport'], ConnectionType>;

export function connectionType(connection: Connection): ConnectionType {
  if (connection.kind === connectionKinds.leaf) {
    return connection.transport === 'websocket' ? 'LEAFNODE_WS' : 'LEAFNODE';
  }
  return connection.dialect?.overWebSocket ? 'MQTT_WS' : connectionTypes[connection.transport];
}

/**
 * Some connections must not get in as guests, or by a certificate alone: a foreign web page, and the owner of a public certificate
 * for another site. Returns what the log says when their login fails, or undefined for all others.
 */
export function strangerAdvice({ foreignPage, tls }: Connection): string | undefined {
  const [site] = tls?.foreignSites ?? [];
  if (site === undefined) return foreignPage;
  return `The certificate is for another site, ${goQuote(site)}, and any CA of the system may have signed it, so a login is needed too. To trust it, add ca_file with your own CA to the tls block`;
}

/** Must the connection log in before it may do anything else? */
export function needsLogin(connection: Connection, authenticator: Authenticator): boolean {
  return (
    authenticator.requiredFor(connectionType(connection)) ||
    strangerAdvice(connection) !== undefined
  );
}

export function authRequest(connection: Connection): AuthRequest {
  const { options, tls } = connection;
  const { user, pass, auth_token: token, nkey, jwt, sig, proxy_sig: proxySig } = options;
  const { peerIdentities } = tls ?? {};
  return {
    user,
    pass,
    token,
    nkey,
    jwt,
    sig,
    proxySig,
    connectionType: connectionType(connection),
    nonce: connection.nonce,
    host: connection.remoteHost,
    certificate: peerIdentities && clientCertificate(peerIdentities),
    isStranger: strangerAdvice(connection) !== undefined,
    boundAccount: connection.account.name,
    verifiedToken: connection.user?.verifiedToken,
    describe: () => describe(connection),
  };
}

function describe(connection: Connection): ClientDescription {
  const { options, tls } = connection;
  const { name, lang, version, protocol } = options;
  const type = clientTypeOf(connection) ?? '';
  return {
    id: connection.id,
    name,
    lang,
    version,
    protocol,
    type,
    mqttId: connection.dialect?.clientId,
    tls: tls && {
      version: tls.version,
      cipher: tls.cipherSuite,
      certificates: tls.peerChain ?? [],
    },
  };
}

/** Fills what CONNECT left empty from the cookies of a WebSocket's upgrade. */
export function takeCookies({ cookies, options }: Connection): void {
  if (cookies === undefined) return;
  options.jwt ||= cookies.jwt;
  options.user ||= cookies.user;
  options.pass ||= cookies.pass;
  options.auth_token ||= cookies.token;
}

/** The user as a line of the log names it; empty when nothing tells. */
export function loggedUser({ options, rawUser }: Connection): string {
  if (rawUser === '') return '';
  const shown = goQuote(rawUser);
  if (options.nkey !== '') return `Nkey ${shown}`;
  if (options.user !== '') return `User ${shown}`;
  return options.jwt === '' ? `Token ${shown}` : `JWT User ${shown}`;
}

/** The same for the prefix of log lines. */
export function userLabel({ options, rawUser }: Connection): string {
  if (options.nkey !== '') return `nkey:${rawUser}`;
  if (options.user !== '') return `user:${rawUser}`;
  if (options.jwt !== '') return `jwt:${rawUser}`;
  return options.auth_token === '' ? '' : 'token';
}
