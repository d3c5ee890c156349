/**
 * The page as an ordinary client over WebSocket. All that reads messages or changes something goes through it, so the
 * server applies the permissions of that user. Credentials stay in the memory of the page.
 */
import { type ConnectionOptions, type NatsConnection, wsconnect } from '@nats-io/nats-core';
import { reasonOf } from '../format.ts';
import { dialog, reload } from '../parts/dialog.tsx';
import { Shared } from '../state/shared.ts';

interface Session {
  client?: NatsConnection;
  account?: string | undefined;
  /** Only of a login by name and password. */
  user?: string | undefined;
  /** Why it is interrupted, or has ended. */
  problem?: string | undefined;
}

export const timeoutMs = 10_000;

export const session = new Shared<Session>({});

/** The last error that the server has sent. */
let refusal: Error | undefined;

export async function logIn(options: ConnectionOptions): Promise<void> {
  const client = await wsconnect({
    ...options,
    name: 'tnatsd dashboard',
    timeout: timeoutMs,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 1000,
    ignoreClusterUpdates: true,
  });
  // The server names the account after its first PONG.
  await client.flush();
  logOut();
  const account = (client.info as { remote_account?: string }).remote_account;
  session.set({ client, account, user: options.user });
  void follow(client);
}

export function logOut(): void {
  void session.value.client?.close();
  dialog.set(undefined);
  session.set({});
}

async function follow(client: NatsConnection): Promise<void> {
  const tell = (next: Session) => session.value.client === client && session.set(next);
  for await (const status of client.status()) {
    if (status.type === 'error') refusal = status.error;
    if (status.type === 'disconnect')
      tell({ ...session.value, problem: 'The connection was lost. Reconnecting.' });
    if (status.type !== 'reconnect') continue;
    tell({ ...session.value, problem: undefined });
    reload();
  }
  tell({ problem: `You were logged out: ${reasonOf((await client.closed()) ?? 'closed')}` });
}

/** Throws while there is no connection: a change must not wait, and happen when nobody expects it. */
export function connected(): NatsConnection {
  const { client, problem } = session.value;
  if (client === undefined || problem !== undefined) throw new Error(problem ?? 'Log in first');
  return client;
}

/** For what has no answer: rejects if the server has refused it. */
export async function confirmed(send: (client: NatsConnection) => void): Promise<void> {
  const before = refusal;
  send(connected());
  await connected().flush();
  // The library tells of errors a moment after the PONG that followed them.
  await new Promise((resolve) => setTimeout(resolve));
  if (refusal !== before) throw refusal;
}
