/** Applies the result of an authentication to the connection of a client or leaf node. */
import type { AuthFailure, AuthResult, AuthUser } from '../auth/auth-user.ts';
import type { PermissionSet } from '../auth/permissions.ts';
import { ResponsePermits } from '../auth/response-permits.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';
import { loggedUser, strangerAdvice } from './auth-request.ts';
import { type CloseReason, closeReasons } from './close-reason.ts';
import type { Connection } from './connection.ts';

/** Records the credentials that the connection counts as having sent. A later CONNECT starts from them. */
export function rememberCredentials(connection: Connection, { adopt, proxyKey }: AuthResult): void {
  const { token, ...rest } = adopt ?? {};
  Object.assign(connection.options, rest);
  if (token !== undefined) connection.options.auth_token = token;
  if (proxyKey !== undefined) connection.proxyKey = proxyKey;
}

/** Applies the user's permissions and expiry to a connection that is bound to the user's account. */
export function useUser(connection: Connection, user: AuthUser): void {
  usePermissions(connection, user.permissions);
  connection.responses = ResponsePermits.for(user.permissions, connection.host.clock);
  if (user.expiresMs !== undefined) connection.startExpiryTimer(user.expiresMs);
}

export function usePermissions(
  connection: Connection,
  permissions: PermissionSet | undefined,
): void {
  connection.permissions = permissions;
  connection.guard = permissions?.needsGuard ? connection.host.guardOf(connection) : null;
}

/** Refuses a connection because its user has reached the connection limit. */
export function refuseUser(connection: Connection): void {
  refuseOverLimit(
    connection,
    protocolErrors.maxConnections.text,
    closeReasons.maxConnectionsExceeded,
  );
}

/** Refuses a connection because its account has reached the connection limit. */
export function refuseMember(connection: Connection): void {
  const { text } = protocolErrors.maxAccountConnections;
  refuseOverLimit(connection, text, closeReasons.maxAccountConnectionsExceeded);
}

/** Many connections meet a limit at once, so not each of them is logged. */
function refuseOverLimit(connection: Connection, text: string, reason: CloseReason): void {
  if (connection.host.mayLog(text)) connection.logError(text);
  connection.fail(text, reason);
}

/** Whatever is wrong with the credentials, the other end is told the same. */
export function refuseLogin(
  connection: Connection,
  reason: AuthFailure = 'authorization',
  { why = refusalTexts[reason] ?? '', loud = false }: { why?: string; loud?: boolean } = {},
): void {
  if (reason === 'busy') {
    refuseOverLimit(connection, protocolErrors.tooManyLogins.text, closeReasons.tooManyLogins);
    return;
  }
  if (reason === 'unavailable') {
    // Without an error: clients stop reconnecting after some errors, and this will pass.
    connection.close(closeReasons.providerUnavailable);
    return;
  }
  // Other clients get an authorization violation, as from nats-server. A 401 would make a caller discard good credentials.
  if (reason === 'unanswered' && connection.transport === 'http') {
    const text = 'the auth callout service did not respond';
    if (connection.host.mayLog(text)) connection.logError(text);
    connection.fail(text, closeReasons.providerUnavailable);
    return;
  }
  if (why !== '' && loud) connection.logError(why);
  else if (why !== '') connection.logDebug(why);
  const advice = strangerAdvice(connection);
  if (advice !== undefined) connection.logError(advice);
  const user = loggedUser(connection);
  connection.logError(`authentication error${user === '' ? '' : ` - ${user}`}`);
  connection.fail(
    protocolErrors.authorizationViolation.text,
    refusals[reason] ?? closeReasons.authenticationViolation,
  );
}

const refusals: Partial<Record<AuthFailure, CloseReason>> = {
  proxyRequired: closeReasons.proxyRequired,
  proxyNotTrusted: closeReasons.proxyNotTrusted,
};

/** As nats-server has them in its log. */
const refusalTexts: Partial<Record<AuthFailure, string>> = {
  proxyRequired: 'proxy connection required',
  proxyNotTrusted: 'proxy is not trusted',
};
