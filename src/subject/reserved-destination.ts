/**
 * The server never sends to these on a user's word (as the reply of a request, or where a consumer delivers): it would
 * ask JetStream, or answer for a service, with its own rights.
 */
export function isReservedDestination(subject: string): boolean {
  return /^(?:_R_\.|_GR_\..|\$GR\..|\$JS\.(?:ACK|FC|SNAPSHOT|EVENT|(?:[^.]+\.)?API)(?:\.|$))/.test(
    subject,
  );
}
