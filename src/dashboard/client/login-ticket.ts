/**
 * The page's side of a login that survives a reload. The ticket is a random number that the server ties to the login. It is in
 * the tab's session storage only from the moment when the page is left until the next one starts.
 */
import {
  type TicketUse,
  ticketBytes,
  ticketOutcomes,
  ticketProtocol,
  ticketsOfferedMax,
} from '../../monitor/dashboard/ticket-protocols.ts';

const storageKey = 'tnatsd-ticket';
const outcomes = Object.values(ticketOutcomes);

/** What the next page needs. No credentials. */
export interface Handover {
  tickets: string[];
  user: string | undefined;
  inboxPrefix: string | undefined;
}

export function ownAddress(): string {
  return `${location.origin.replace('http', 'ws')}${location.pathname.replace(/\/$/, '')}/socket`;
}

export class LoginTicket {
  /**
   * The ticket of the last connection, and those of the attempts since. The server may have accepted an attempt whose
   * response the page has not seen, so any of them may be the valid one.
   */
  candidates: string[];
  onEnded = (): void => {};
  /** The page has no credentials, so each connection logs in with the ticket of the one before. */
  private readonly resumes: boolean;

  constructor(earlier: string[] = []) {
    this.candidates = earlier;
    this.resumes = earlier.length > 0;
  }

  openSocket(): WebSocket {
    const bytes = crypto.getRandomValues(new Uint8Array(ticketBytes));
    const next = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
    const shown = this.resumes ? this.protocols('resume') : [];
    this.candidates = [...this.candidates, next];
    if (this.candidates.length > ticketsOfferedMax) this.candidates.splice(1, 1);
    const socket = new WebSocket(ownAddress(), [
      ...outcomes,
      ticketProtocol('keep', next),
      ...shown,
    ]);
    socket.addEventListener('open', () => {
      if (socket.protocol === ticketOutcomes.ended) this.onEnded();
      else this.candidates = [next];
    });
    return socket;
  }

  end(): void {
    if (this.candidates.length > 0)
      new WebSocket(ownAddress(), [...outcomes, ...this.protocols('end')]);
  }

  private protocols(use: TicketUse): string[] {
    return this.candidates.map((ticket) => ticketProtocol(use, ticket));
  }
}

export function leaveHandover(handover: Handover): void {
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(handover));
  } catch {
    // The browser blocks storage: the next page asks for the login.
  }
}

/** Removes it from the storage. */
export function takeHandover(): Handover | undefined {
  try {
    const text = sessionStorage.getItem(storageKey);
    sessionStorage.removeItem(storageKey);
    const handover: Handover | null = JSON.parse(text ?? 'null');
    return handover?.tickets.every((one) => /^[\da-f]{64}$/.test(one)) ? handover : undefined;
  } catch {
    return undefined;
  }
}
