/**
 * CONNACK, and the last packet of a connection. 3.1.1 has one only in the place of a successful CONNACK, and for few
 * reasons. A client that is to try again gets no CONNACK: MQTT.js and others give up after any that refuses.
 */

import { type CloseReason, closeReasons } from '../connection/close-reason.ts';
import { wireSubject } from '../subject/tokens.ts';
import { type Channel, sendFitting } from './channel.ts';
import { JsError } from './stored/js-error.ts';
import { packetTypes, Refusal, reasons, reasonText } from './wire/codes.ts';
import { isMqttString } from './wire/cursor.ts';
import { encodeByte } from './wire/encode.ts';
import { unlessEmpty } from './wire/fitting.ts';
import type { Properties } from './wire/properties.ts';

/** Why the server closes. */
export interface Farewell {
  readonly reason: number;
  /** Where the reason says too little. */
  readonly text?: string;
  readonly serverReference?: string | undefined;
}

/** For other reasons nothing is sent. */
const reasonOfClose: Partial<Record<CloseReason, number>> = {
  [closeReasons.authenticationViolation]: reasons.notAuthorized,
  [closeReasons.proxyRequired]: reasons.notAuthorized,
  [closeReasons.proxyNotTrusted]: reasons.notAuthorized,
  [closeReasons.revocation]: reasons.notAuthorized,
  [closeReasons.authenticationExpired]: reasons.maximumConnectTime,
  [closeReasons.maxConnectionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxAccountConnectionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxSubscriptionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxPayloadExceeded]: reasons.packetTooLarge,
  [closeReasons.tooManyLogins]: reasons.busy,
  [closeReasons.serverShutdown]: reasons.shuttingDown,
  [closeReasons.duplicateClientId]: reasons.takenOver,
  [closeReasons.kicked]: reasons.administrativeAction,
};

/** 0x10 is nats-server's own. */
const returnCodes: Partial<Record<number, number>> = {
  [reasons.unsupportedVersion]: 1,
  [reasons.badClientId]: 2,
  [reasons.unavailable]: 3,
  [reasons.badCredentials]: 4,
  [reasons.notAuthorized]: 5,
  [reasons.unsupportedQos]: 0x10,
};

/** Codes that only DISCONNECT has. */
const inConnack: Partial<Record<number, number>> = {
  [reasons.administrativeAction]: reasons.unspecified,
  [reasons.maximumConnectTime]: reasons.notAuthorized,
};

/** They may be over at the client's next attempt. */
const passing: readonly number[] = [
  reasons.busy,
  reasons.shuttingDown,
  reasons.takenOver,
  reasons.useAnotherServer,
];

export function farewellOfClose(why: CloseReason): Farewell | undefined {
  const reason = reasonOfClose[why];
  return reason === undefined ? undefined : { reason };
}

export function farewellOfError(error: unknown, v5: boolean): Farewell {
  if (error instanceof Refusal) return { reason: error.reason, text: wireSubject(error.message) };
  if (!(error instanceof JsError)) return { reason: reasons.unspecified };
  if (error.isLimit && v5) return { reason: reasons.quotaExceeded };
  const reason = error.isLimit || error.isDisabled ? reasons.unavailable : reasons.busy;
  return { reason, text: reasonText(reasons.unavailable) };
}

/** False: it is larger than the client takes. */
export function sendConnack(
  channel: Channel,
  code: number,
  isPresent: boolean,
  properties: Properties,
): boolean {
  const { connection } = channel;
  if (connection.trace) connection.traceOut('CONNACK', `sp=${isPresent} rc=${code}`);
  const head = encodeByte(isPresent ? 1 : 0) + encodeByte(code);
  return sendFitting(channel, packetTypes.connack, properties, (rest) => head + rest);
}

/** In the place of a successful CONNACK. */
export function refuse(channel: Channel, farewell: Farewell): void {
  const { reason } = farewell;
  const code = channel.v5 ? (inConnack[reason] ?? reason) : returnCodes[reason];
  if (code !== undefined && !passing.includes(reason))
    sendConnack(channel, code, false, propertiesOf(farewell));
}

/** Of MQTT 5. */
export function sendDisconnect(channel: Channel, farewell: Farewell): void {
  const { reason } = farewell;
  const head = encodeByte(reason === reasons.unavailable ? reasons.busy : reason);
  const bodyOf = (rest: string): string => head + unlessEmpty(rest);
  sendFitting(channel, packetTypes.disconnect, propertiesOf(farewell), bodyOf);
}

function propertiesOf({ reason, text, serverReference }: Farewell): Properties {
  const reasonString = text !== undefined && isMqttString(text) ? text : reasonText(reason);
  return { serverReference, reasonString };
}
