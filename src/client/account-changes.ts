/**
 * What the claims of an account mean for the clients and leaf nodes that are bound to it, when they
 * change or expire: too many go, the latest first; limits, default permissions and revocations hold at once;
 * who was let in by a signing key that is gone or says something else has to come again.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Account } from '../account/account.ts';
import type { AccountClaims } from '../auth/jwt/account-claims.ts';
import { isRevoked } from '../auth/jwt/revocations.ts';
import { signersOf } from '../auth/jwt/trust.ts';
import { hasNameTemplate } from '../auth/name-template.ts';
import { PermissionSet, type PermissionsInput } from '../auth/permissions.ts';
import { ResponsePermits } from '../auth/response-permits.ts';
import { excessLeafNodes } from '../connection/account-members.ts';
import { closeReasons } from '../connection/close-reason.ts';
import { type Connection, type ConnectionKind, connectionKinds } from '../connection/connection.ts';
import { usePermissions } from '../connection/login-result.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';
import type { AnyClient } from './any-client.ts';

export type ClientOf = (connection: Connection) => AnyClient | undefined;

/** The claims of `account` are new; `before` were those until now. */
export function onClaimsChanged(
  account: Account,
  before: AccountClaims | undefined,
  clientOf: ClientOf,
): void {
  const { claims } = account;
  if (claims === undefined) return;
  const { maxConnections } = account.limits;
  const altered = alteredKeys(claims, before);
  const permissions = changedPermissions(account, before);
  let count = 0;
  for (const connection of clientsOf(account)) {
    if (maxConnections >= 0 && count >= maxConnections) {
      refuse(connection);
      continue;
    }
    count++;
    connection.applyLimits();
    if (permissions !== undefined) adoptPermissions(connection, permissions, clientOf);
    checkCredentials(connection, claims, altered);
  }
  closeExcessLeafNodes(account);
  // As in nats-server, a leaf node keeps the permissions that it was told when it connected.
  for (const connection of leafNodesOf(account)) {
    connection.applyLimits();
    checkCredentials(connection, claims, altered);
  }
}

/** Others have joined at other servers: so many go here that the limit holds, the latest first. */
export function closeExcess(account: Account): void {
  const { maxConnections } = account.limits;
  const excess = account.connections.size + account.remote.clients - maxConnections;
  if (maxConnections >= 0 && excess > 0) {
    for (const connection of clientsOf(account).slice(-excess)) refuse(connection);
  }
  closeExcessLeafNodes(account);
}

function closeExcessLeafNodes(account: Account): void {
  const excess = excessLeafNodes(account);
  if (excess <= 0) return;
  for (const connection of leafNodesOf(account).slice(-excess)) refuse(connection);
}

function refuse(connection: Connection): void {
  const { text } = protocolErrors.maxAccountConnections;
  connection.logError(text);
  connection.fail(text, closeReasons.maxAccountConnectionsExceeded);
}

/** The claims have expired. */
export function onAccountExpired(account: Account): void {
  const { text } = protocolErrors.accountAuthenticationExpired;
  for (const connection of [...clientsOf(account), ...leafNodesOf(account)]) {
    connection.logDebug(text);
    connection.fail(text, closeReasons.authenticationExpired);
  }
}

const clientsOf = (account: Account): Connection[] => membersOf(account, connectionKinds.client);
const leafNodesOf = (account: Account): Connection[] => membersOf(account, connectionKinds.leaf);

/** In the order in which they came. */
function membersOf(account: Account, wanted: ConnectionKind): Connection[] {
  const members = [...account.connections] as Connection[];
  return members
    .filter(({ kind, closed }) => kind === wanted && !closed)
    .sort((a, b) => a.id - b.id);
}

function checkCredentials(
  connection: Connection,
  claims: AccountClaims,
  altered: ReadonlySet<string>,
): void {
  const { user } = connection;
  if (user === undefined || user.nkey === '') return;
  if (user.bearer && claims.nats.limits.disallow_bearer) {
    connection.logDebug('Bearer User JWT not allowed');
    connection.fail(
      protocolErrors.authorizationViolation.text,
      closeReasons.authenticationViolation,
    );
  } else if (user.issuedAt > 0 && isRevoked(claims.nats.revocations, user.nkey, user.issuedAt)) {
    const { text } = protocolErrors.userAuthenticationRevoked;
    connection.logDebug(text);
    connection.fail(text, closeReasons.revocation);
  } else if (altered.has(user.issuerKey || claims.sub)) {
    connection.close(closeReasons.authenticationViolation);
  }
}

/** Signing keys that are gone or give another role. */
function alteredKeys(claims: AccountClaims, before: AccountClaims | undefined): Set<string> {
  const altered = new Set<string>();
  const now = signersOf(claims, false);
  for (const [key, scope] of before ? signersOf(before, false) : []) {
    if (!now.has(key) || !isDeepStrictEqual(now.get(key), scope)) altered.add(key);
  }
  return altered;
}

interface DefaultPermissions {
  readonly source: PermissionsInput | undefined;
  /** For all users, unless it has rights, which may depend on the user's name. */
  readonly set: PermissionSet | undefined;
}

/** New default permissions (none: everything is allowed); undefined when they are as before. */
function changedPermissions(
  account: Account,
  before: AccountClaims | undefined,
): DefaultPermissions | undefined {
  const now = account.claims?.nats.default_permissions;
  if (before === undefined || isDeepStrictEqual(now, before.nats.default_permissions)) {
    return undefined;
  }
  const source = account.spec?.defaultPermissions;
  return { source, set: source && new PermissionSet(source) };
}

/** For users whose own JWT says nothing of permissions. */
function adoptPermissions(
  connection: Connection,
  { set, source }: DefaultPermissions,
  clientOf: ClientOf,
): void {
  if (connection.user?.accountPermissions !== true) return;
  const keepsReplies = isDeepStrictEqual(connection.permissions?.response, set?.response);
  usePermissions(
    connection,
    source && hasNameTemplate(source) ? new PermissionSet(source, connection.user.nameTag) : set,
  );
  if (!keepsReplies) connection.responses = ResponsePermits.for(set, connection.host.clock);
  clientOf(connection)?.dropForbidden();
}
