/**
 * Lets a login of the dashboard survive a reload of its page. The page names a random ticket when it connects. The next
 * connection that shows this ticket logs in with the credentials of the first, which stay in the server's memory. They are
 * checked again like any others, so a ticket never allows more than they do.
 *
 * A ticket works once, and only for the origin that named it. It ends a minute after its connection, with any reload of the
 * configuration, and twelve hours after the credentials were sent.
 */
import type { Connection } from '../../connection/connection.ts';
import type { Clock, Timer, Timers } from '../../platform/clock.ts';
import type { WebSocketCookies } from '../../transport/websocket/upgrade.ts';

/** More than there can be connections, so that one without a connection can always make room. */
export const ticketsMax = 256;
export const afterCloseMs = 60_000;
export const loginMsMax = 12 * 3_600_000;

export interface TicketHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'after'>;
  readonly configLoadMs: number;
}

export type TicketHolder = Pick<Connection, 'user'> & {
  readonly options: Pick<Connection['options'], 'user' | 'pass' | 'auth_token' | 'jwt' | 'sig'>;
};

export interface KeptLogin {
  readonly credentials: WebSocketCookies;
  /** When the page sent them. */
  readonly sinceMs: number;
}

interface Ticket {
  readonly origin: string;
  readonly configLoadMs: number;
  readonly sinceMs: number;
  credentials(): WebSocketCookies | undefined;
  /** Runs from the end of the connection. */
  expiry?: Timer;
}

export class LoginTickets {
  private readonly host: TicketHost;
  private readonly tickets = new Map<string, Ticket>();

  constructor(host: TicketHost) {
    this.host = host;
  }

  /** Returns what must be called when the connection has ended. `resumed`: the login that it continues. */
  keep(id: string, origin: string, holder: TicketHolder, resumed?: KeptLogin): () => void {
    if (this.tickets.has(id) || !this.makeRoom()) return () => {};
    const { clock, timers, configLoadMs } = this.host;
    const sinceMs = resumed?.sinceMs ?? clock.monotonicMs();
    const ticket: Ticket = {
      origin,
      configLoadMs,
      sinceMs,
      // The page may be reloaded again before this connection has logged in.
      credentials: () => (holder.user === undefined ? resumed?.credentials : credentialsOf(holder)),
    };
    this.tickets.set(id, ticket);
    return () => {
      if (this.tickets.get(id) !== ticket) return;
      const credentials = ticket.credentials();
      ticket.credentials = () => credentials;
      if (credentials === undefined) this.end(id);
      else ticket.expiry = timers.after(afterCloseMs, () => this.end(id));
    };
  }

  /** Ends the ticket. Undefined: it was not valid. */
  redeem(id: string, origin: string): KeptLogin | undefined {
    const ticket = this.tickets.get(id);
    this.end(id);
    if (ticket?.origin !== origin || ticket.configLoadMs !== this.host.configLoadMs) return;
    const [credentials, { sinceMs }] = [ticket.credentials(), ticket];
    if (this.host.clock.monotonicMs() - sinceMs > loginMsMax) return;
    return credentials && { credentials, sinceMs };
  }

  end(id: string): void {
    this.tickets.get(id)?.expiry?.clear();
    this.tickets.delete(id);
  }

  endAll(): void {
    for (const id of this.tickets.keys()) this.end(id);
  }

  private makeRoom(): boolean {
    for (const [id, { expiry }] of this.tickets) {
      if (this.tickets.size < ticketsMax) break;
      if (expiry !== undefined) this.end(id);
    }
    return this.tickets.size < ticketsMax;
  }
}

/**
 * Undefined for a login that has not succeeded, or cannot be repeated: a signature is good for one connection, and an
 * authorization service replaces what the client has sent.
 */
function credentialsOf({ user, options }: TicketHolder): WebSocketCookies | undefined {
  if (user === undefined || user.isDelegated || options.sig !== '') return undefined;
  // The name from an OpenID Connect token must not be taken for that of a configured user.
  if (user.verifiedToken !== undefined)
    return { user: '', pass: '', token: user.verifiedToken, jwt: '' };
  return { user: options.user, pass: options.pass, token: options.auth_token, jwt: options.jwt };
}

/** Fills an empty CONNECT. One that names another user does not get to try the password. */
export function defaultsFor(holder: TicketHolder, { credentials }: KeptLogin): WebSocketCookies {
  const { user, pass, token, jwt } = credentials;
  return {
    user,
    token,
    jwt,
    get pass() {
      return holder.options.user === user ? pass : '';
    },
  };
}
