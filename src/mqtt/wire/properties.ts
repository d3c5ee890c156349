/** The properties of MQTT 5: one table for reading and writing. Strings are the latin1 text of their bytes. */

import { malformed, protocolError, Refusal, reasons } from './codes.ts';
import type { Cursor } from './cursor.ts';
import { encodeByte, encodeField, encodeUint16, encodeUint32, encodeVarint } from './encode.ts';

/** Where a client may send properties. */
type Place =
  'connect' | 'will' | 'publish' | 'ack' | 'subscribe' | 'unsubscribe' | 'disconnect' | 'auth';
type NumberForm = 'flag' | 'uint16' | 'uint32' | 'varint';
type Form = NumberForm | 'string' | 'binary';

const table = {
  payloadFormat: [0x01, 'flag', 'publish', 'will'],
  messageExpiry: [0x02, 'uint32', 'publish', 'will'],
  contentType: [0x03, 'string', 'publish', 'will'],
  responseTopic: [0x08, 'string', 'publish', 'will'],
  correlationData: [0x09, 'binary', 'publish', 'will'],
  subscriptionId: [0x0b, 'varint', 'subscribe', 'publish'],
  sessionExpiry: [0x11, 'uint32', 'connect', 'disconnect'],
  assignedClientId: [0x12, 'string'],
  serverKeepAlive: [0x13, 'uint16'],
  authenticationMethod: [0x15, 'string', 'connect', 'auth'],
  authenticationData: [0x16, 'binary', 'connect', 'auth'],
  requestProblemInformation: [0x17, 'flag', 'connect'],
  willDelay: [0x18, 'uint32', 'will'],
  requestResponseInformation: [0x19, 'flag', 'connect'],
  responseInformation: [0x1a, 'string'],
  serverReference: [0x1c, 'string', 'disconnect'],
  reasonString: [0x1f, 'string', 'ack', 'disconnect', 'auth'],
  receiveMaximum: [0x21, 'uint16', 'connect'],
  topicAliasMaximum: [0x22, 'uint16', 'connect'],
  topicAlias: [0x23, 'uint16', 'publish'],
  maximumQos: [0x24, 'flag'],
  maximumPacketSize: [0x27, 'uint32', 'connect'],
} as const satisfies Record<string, readonly [id: number, Form, ...Place[]]>;

type Name = keyof typeof table;

export type Properties = {
  -readonly [N in Name]?: ((typeof table)[N][1] extends NumberForm ? number : string) | undefined;
} & { user?: [name: string, value: string][] };

export const noProperties: Readonly<Properties> = {};

/** Each costs far more than its five bytes. */
const userPropertiesMax = { beforeLogin: 256, later: 16_384 } as const;
const beforeLogin: readonly Place[] = ['connect', 'will', 'auth'];

const userId = 0x26;
const names = new Map<number, Name>(
  Object.entries(table).map(([name, [id]]) => [id, name as Name]),
);
const neverZero: readonly Name[] = ['subscriptionId', 'receiveMaximum', 'maximumPacketSize'];

/** Reads the length and the properties behind it. Throws a Refusal. */
export function decodeProperties(cursor: Cursor, place: Place): Readonly<Properties> {
  const length = cursor.varint('property length');
  if (length === 0) return noProperties;
  const end = cursor.rest.start + length;
  const properties: Properties = {};
  while (cursor.rest.start < end) decodeProperty(cursor, place, properties);
  if (cursor.rest.start > end) throw malformed('a property extends beyond the property length');
  return properties;
}

function decodeProperty(cursor: Cursor, place: Place, into: Properties): void {
  const id = cursor.byte('property');
  if (id === userId) {
    const max = beforeLogin.includes(place)
      ? userPropertiesMax.beforeLogin
      : userPropertiesMax.later;
    if (into.user?.length === max) {
      throw new Refusal(reasons.quotaExceeded, `more than ${max} user properties in ${place}`);
    }
    (into.user ??= []).push([cursor.string('user property'), cursor.string('user property')]);
    return;
  }
  const name = names.get(id);
  if (name === undefined || !(table[name] as readonly unknown[]).includes(place)) {
    throw malformed(`property 0x${id.toString(16)} is not allowed in ${place}`);
  }
  if (into[name] !== undefined) throw protocolError(`property ${name} is given twice`);
  const form = table[name][1];
  const value = cursor[form === 'flag' ? 'byte' : form](name);
  if (value === 0 ? neverZero.includes(name) : form === 'flag' && value !== 1) {
    throw protocolError(`property ${name} cannot be ${value}`);
  }
  (into as Record<Name, unknown>)[name] = value;
}

const numberEncoders = {
  flag: encodeByte,
  uint16: encodeUint16,
  uint32: encodeUint32,
  varint: encodeVarint,
};

/** With their length in front. */
export function encodeProperties(properties: Readonly<Properties>): string {
  let text = '';
  for (const name of Object.keys(properties) as (keyof Properties)[]) {
    if (name === 'user') continue;
    const value = properties[name];
    if (value === undefined) continue;
    const [id, form] = table[name];
    text += encodeByte(id);
    text +=
      typeof value === 'string' ? encodeField(value) : numberEncoders[form as NumberForm](value);
  }
  for (const [name, value] of properties.user ?? []) {
    text += encodeByte(userId) + encodeField(name) + encodeField(value);
  }
  return encodeVarint(text.length) + text;
}
