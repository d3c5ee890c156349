/**
 * The page's side of a login that survives a reload. The ticket is a random number that the server ties to the login. It is in
 * the tab's session storage only from the moment when the page is left until the next one starts.
 */
import {
  ticketBytes,
  ticketOutcomes,
  ticketProtocol,
} from '../../monitor/dashboard/ticket-protocols.ts';

const storageKey = 'tnatsd-ticket';
const outcomes = Object.values(ticketOutcomes);

/** What the next page needs. No credentials. */
export interface Handover {
  ticket: string;
  user: string | undefined;
  inboxPrefix: string | undefined;
}

export function ownAddress(): string {
  return `${location.origin.replace('http', 'ws')}${location.pathname.replace(/\/$/, '')}/socket`;
}

export class LoginTicket {
  /** Of the last connection. */
  current: string | undefined;
  onEnded = (): void => {};
  /** The page has no credentials, so each connection logs in with the ticket of the one before. */
  private readonly resumes: boolean;

  constructor(earlier?: string) {
    this.current = earlier;
    this.resumes = earlier !== undefined;
  }

  openSocket(): WebSocket {
    const bytes = crypto.getRandomValues(new Uint8Array(ticketBytes));
    const next = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
    const shown = this.resumes ? [ticketProtocol('resume', this.current!)] : [];
    const socket = new WebSocket(ownAddress(), [
      ...outcomes,
      ticketProtocol('keep', next),
      ...shown,
    ]);
    socket.addEventListener('open', () => {
      if (socket.protocol === ticketOutcomes.ended) this.onEnded();
      else this.current = next;
    });
    return socket;
  }

  end(): void {
    if (this.current !== undefined)
      void new WebSocket(ownAddress(), [...outcomes, ticketProtocol('end', this.current)]);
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
    return /^[\da-f]{64}$/.test(handover?.ticket ?? '') ? handover! : undefined;
  } catch {
    return undefined;
  }
}
