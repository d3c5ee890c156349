/** The last packet of a connection. 3.1.1 has one only in the place of a successful CONNACK, and for few reasons. */

import { type CloseReason, closeReasons } from '../connection/close-reason.ts';
import { packetTypes, reasons } from './wire/codes.ts';
import { encodeByte, encodePacket } from './wire/encode.ts';
import { encodeProperties, type Properties } from './wire/properties.ts';

/** Why the server closes, as a reason code; for others nothing is sent. */
export const reasonOfClose: Partial<Record<CloseReason, number>> = {
  [closeReasons.authenticationViolation]: reasons.notAuthorized,
  [closeReasons.proxyRequired]: reasons.notAuthorized,
  [closeReasons.proxyNotTrusted]: reasons.notAuthorized,
  [closeReasons.revocation]: reasons.notAuthorized,
  [closeReasons.authenticationExpired]: reasons.maximumConnectTime,
  [closeReasons.maxConnectionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxAccountConnectionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxSubscriptionsExceeded]: reasons.quotaExceeded,
  [closeReasons.maxPayloadExceeded]: reasons.packetTooLarge,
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
  [reasons.shuttingDown]: reasons.unavailable,
  [reasons.takenOver]: reasons.unspecified,
  [reasons.administrativeAction]: reasons.unspecified,
  [reasons.maximumConnectTime]: reasons.notAuthorized,
};

/** The code of a CONNACK that refuses; undefined: none is sent. */
export function refusingCode(reason: number, v5: boolean): number | undefined {
  return v5 ? (inConnack[reason] ?? reason) : returnCodes[reason];
}

export function encodeDisconnect(reason: number, properties: Properties): string {
  const encoded = encodeProperties(properties);
  const code = reason === reasons.unavailable ? reasons.busy : reason;
  return encodePacket(
    packetTypes.disconnect,
    encodeByte(code) + (encoded.length > 1 ? encoded : ''),
  );
}
