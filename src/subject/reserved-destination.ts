/** Subjects to which the server does not send on a user's word: it would ask, answer or command with its own rights. */
import { internalRowOf, isClosed, isClosedSubject } from './find-internal.ts';
import { marks } from './internal-subjects.ts';

/** Those that nats-server has, too: requests to JetStream, and responses of services. */
const ofRequests =
  /^(?:_R_\.|_GR_\..|\$GR\..|\$JS\.(?:ACK|FC|SNAPSHOT|EVENT|(?:[^.]+\.)?API)(?:\.|$))/;

/** No consumer delivers there, whoever has made it. */
export function isReservedDestination(subject: string): boolean {
  const row = internalRowOf(subject);
  return ofRequests.test(subject) || (isClosed(row) && row.takesDeliveries !== true);
}

/** The same for a consumer of this stream: only the streams of MQTT deliver to devices. */
export function isReservedForStream(subject: string, stream: string): boolean {
  const isForDevices = subject.startsWith('$MQTT.') && isClosedSubject(subject);
  return isReservedDestination(subject) || (isForDevices && !stream.startsWith('$MQTT_'));
}

/** For what is no consumer, such as a republished message or a snapshot. */
export function isClosedDestination(subject: string): boolean {
  return ofRequests.test(subject) || isClosedSubject(subject);
}

/** A mapping or an import would turn an ordinary subject, which anybody may use, into an internal one. */
export function isRenamedToClosed(before: string, after: string): boolean {
  return after !== before && isClosedSubject(after);
}

const unmarkedResponse = new RegExp(`^(?:_GR_\\.[^.]+\\.[^.]+\\.)?_R_\\.[^.]+\\.[^${marks.users}]`);

/**
 * Whether a request with this reply subject may be a server's own. Those have closed ones, which no client can name, wherever
 * it is connected. An import replaces the reply subject, and only this version marks the new one.
 */
export function mayBeOfServer(reply: string): boolean {
  return isClosedSubject(reply) || unmarkedResponse.test(reply);
}
