import { isDeepStrictEqual } from 'node:util';
import { globalAccountName } from '../../account/account.ts';
import { authRequest } from '../../connection/auth-request.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { refuseLogin, refuseUser } from '../../connection/login-result.ts';
import type { Server } from '../server.ts';

/**
 * Checks the login of a leaf node that has connected to this server against the present options. A leaf node learns its account
 * and permissions only when it connects, so it has to connect again if they have changed.
 */
export async function recheckLeafLogin(server: Server, connection: Connection): Promise<void> {
  const { user } = connection;
  if (user === undefined) return;
  const result = await server.leafUsers.authenticate(authRequest(connection));
  if (connection.closed) return;
  if (!result.ok) refuseLogin(connection, result.reason, result);
  else if (
    server.accounts.get(result.user.account || globalAccountName) !== connection.account ||
    !isDeepStrictEqual(result.user.permissions?.source, user.permissions?.source)
  ) {
    connection.close(closeReasons.clientClosed);
  } else {
    connection.user = result.user;
    connection.userName = result.user.name;
    connection.refreshLimits();
    if (server.clientLimits.isOverLimit(connection)) refuseUser(connection);
  }
}
