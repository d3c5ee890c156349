/**
 * How the page and /ui/socket speak of tickets (server/listeners/login-tickets.ts): in the subprotocols of the WebSocket,
 * because addresses end up in logs, and cookies go to every port of a host. Both import this file.
 */

export const ticketBytes = 32;

/** A page that does not know which of its attempts have reached the server offers the tickets of all. */
export const ticketsOfferedMax = 8;

/** The page offers both, and the server chooses. After `ended` it closes. */
export const ticketOutcomes = { accepted: 'tnatsd.accepted', ended: 'tnatsd.ended' } as const;

/** `keep` names the ticket of this connection, `resume` logs in with an earlier one, and `end` gives one up. */
export type TicketUse = 'keep' | 'resume' | 'end';

export const ticketProtocol = (use: TicketUse, ticket: string): string => `tnatsd.${use}.${ticket}`;

/** `offered` is the header. Malformed tickets are left out. */
export function offeredTickets(use: TicketUse, offered: string): string[] {
  const form = ticketProtocol(use, `([0-9a-f]{${ticketBytes * 2}})`).replaceAll('.', '\\.');
  const matches = offered.matchAll(new RegExp(`(?<=^|[ ,])${form}(?=$|[ ,])`, 'g'));
  return [...matches].slice(0, ticketsOfferedMax).map((match) => match[1]!);
}
