/**
 * The page as an ordinary client over WebSocket. All that reads messages or changes something goes through it, so the
 * server applies the permissions of that user. The page stores no credentials: see login-ticket.ts for a reload.
 */
import { type ConnectionOptions, type NatsConnection, wsconnect } from '@nats-io/nats-core';
import { reasonOf } from '../format.ts';
import { dialog, reload } from '../parts/dialog.tsx';
import { Shared } from '../state/shared.ts';
import { LoginTicket, leaveHandover, ownAddress, takeHandover } from './login-ticket.ts';

interface Session {
  client?: NatsConnection;
  account?: string | undefined;
  /** Only of a login by name and password. */
  user?: string | undefined;
  ticket?: LoginTicket | undefined;
  inboxPrefix?: string | undefined;
  /** The login from before a reload is being continued. */
  isResuming?: boolean;
  /** Why it is interrupted, or has ended. */
  problem?: string | undefined;
}

export const timeoutMs = 10_000;

export const session = new Shared<Session>({});

/** The last error that the server has sent. */
let refusal: Error | undefined;

const endedText = 'Your login has ended. Log in again.';

/** With a `ticket` the login survives a reload. `user` is the name to show. */
export async function logIn(
  options: ConnectionOptions,
  ticket?: LoginTicket,
  user = options.user,
): Promise<void> {
  const encrypted = location.protocol === 'https:';
  const client = await wsconnect({
    ...options,
    ...(ticket && { wsFactory: async () => ({ socket: ticket.openSocket(), encrypted }) }),
    name: 'tnatsd dashboard',
    timeout: timeoutMs,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 1000,
    ignoreClusterUpdates: true,
  });
  // The server names the account after its first PONG.
  await client.flush();
  // While a login is being continued, the session has its ticket already.
  if (ticket === undefined || session.value.ticket !== ticket) logOut();
  const account = (client.info as { remote_account?: string }).remote_account;
  session.set({ client, account, user, ticket, inboxPrefix: options.inboxPrefix });
  if (ticket)
    ticket.onEnded = () => {
      if (session.value.client === client) session.set({ problem: endedText });
      void client.close();
    };
  void follow(client);
}

/** Continues the login of the page that this tab had before, and passes it on to the next. */
export function keepLoginOverReloads(): void {
  addEventListener('pagehide', () => {
    const { ticket, user, inboxPrefix } = session.value;
    if (ticket) leaveHandover({ tickets: ticket.candidates, user, inboxPrefix });
  });
  // A page that the browser has kept in memory still has its ticket.
  addEventListener('pageshow', takeHandover);
  const handover = takeHandover();
  if (handover === undefined) return;
  const { user, inboxPrefix = '_INBOX' } = handover;
  const ticket = new LoginTicket(handover.tickets);
  // The user may have logged in anew by the time that the attempt fails.
  ticket.onEnded = () => {
    if (session.value.ticket === ticket) session.set({ problem: endedText });
  };
  session.set({ isResuming: true, ticket, user, inboxPrefix });
  logIn({ servers: ownAddress(), inboxPrefix }, ticket, user).catch(() => {
    // A reload ends the attempt too, so the ticket is kept for the next page.
    if (session.value.ticket === ticket)
      session.set({ ticket, user, inboxPrefix, problem: endedText });
  });
}

export function logOut(): void {
  void session.value.client?.close();
  session.value.ticket?.end();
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
