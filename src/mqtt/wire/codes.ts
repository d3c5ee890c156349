/** The numbers of MQTT: packet types, reason codes, and the error that ends a connection. */

export const packetTypes = {
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
  auth: 15,
} as const;

/** `PUBACK`, as the log has it. */
export function packetName(type: number): string {
  return Object.keys(packetTypes)[type - 1]?.toUpperCase() ?? `packet type ${type}`;
}

/** The first byte of every packet but PUBLISH, whose flags vary. */
export function firstByteOf(type: number): number {
  const { pubrel, subscribe, unsubscribe } = packetTypes;
  return (type << 4) | (type === pubrel || type === subscribe || type === unsubscribe ? 2 : 0);
}

/** Of MQTT 5. Clients of 3.1.1 get the nearest code that they know, or none. */
export const reasons = {
  success: 0x00,
  noSubscription: 0x11,
  continueAuthentication: 0x18,
  /** The lowest code of a failure. */
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  /** In PUBACK and PUBREC, which have no code for a message that is too large. */
  notAccepted: 0x83,
  unsupportedVersion: 0x84,
  badClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  unavailable: 0x88,
  busy: 0x89,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  badFilter: 0x8f,
  badTopic: 0x90,
  unknownPacketId: 0x92,
  receiveMaximumExceeded: 0x93,
  badTopicAlias: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  badPayloadFormat: 0x99,
  unsupportedQos: 0x9b,
  useAnotherServer: 0x9c,
  maximumConnectTime: 0xa0,
} as const;

const reasonTexts: Partial<Record<number, string>> = {
  [reasons.badCredentials]: 'wrong user name or password',
  [reasons.notAuthorized]: 'not authorized',
  [reasons.unavailable]: 'JetStream is not available',
  [reasons.shuttingDown]: 'the server is shutting down',
  [reasons.keepAliveTimeout]: 'no packet arrived within one and a half times the keep-alive',
  [reasons.takenOver]: 'another connection has the same client ID',
  [reasons.badFilter]: 'the topic filter is invalid or too long',
  [reasons.badTopic]: 'the topic or response topic is reserved or too long',
  [reasons.unknownPacketId]: 'no message in flight has this packet identifier',
  [reasons.packetTooLarge]: 'the packet is too large',
  [reasons.quotaExceeded]: 'a limit of the server or the account is reached',
  [reasons.administrativeAction]: 'closed by an administrator',
  [reasons.badPayloadFormat]: 'the payload is not UTF-8, although its format indicator says so',
  [reasons.useAnotherServer]: 'the server is in lame duck mode',
  [reasons.maximumConnectTime]: 'the credentials have expired',
};

/** The reason string for the code of a failure. */
export const reasonText = (reason: number): string =>
  reasonTexts[reason] ?? 'see the server log for the cause';

/** The connection cannot go on. The message is for the log, and for a client of MQTT 5. */
export class Refusal extends Error {
  readonly reason: number;

  constructor(reason: number, message: string) {
    super(message);
    this.name = 'Refusal';
    this.reason = reason;
  }
}

export const malformed = (what: string): Refusal => new Refusal(reasons.malformed, what);
export const protocolError = (what: string): Refusal => new Refusal(reasons.protocolError, what);

export function tooLarge(size: number, max: number): Refusal {
  return new Refusal(reasons.packetTooLarge, `maximum payload exceeded: ${size} vs ${max}`);
}

export function unfit(packet: string): Refusal {
  return new Refusal(reasons.packetTooLarge, `${packet} exceeds the client's Maximum Packet Size`);
}
