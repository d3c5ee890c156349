/** Reads CONNECT, of 3.1, 3.1.1 and 5. What is wrong is thrown as a Refusal. */

import { formatDuration, millisecond } from '../../base/duration.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { malformed, protocolError, Refusal, reasons } from './codes.ts';
import { type Cursor, isMqttString } from './cursor.ts';
import { decodeProperties, noProperties, type Properties } from './properties.ts';

/** Topic and payload are the latin1 text of their bytes. */
export interface Will {
  readonly topic: string;
  readonly payload: string;
  readonly qos: number;
  readonly retain: boolean;
  readonly properties: Readonly<Properties>;
}

export interface Protocol {
  /** 3: MQTT 3.1, 4: 3.1.1; 0: none that goes with the name. */
  readonly level: number;
  /** It has set the highest bit of the level, as mosquitto's bridges do: it wants no echo, and the retain flag. */
  readonly isBridge: boolean;
}

export interface Connect extends Protocol {
  /** Empty: the server chooses. */
  readonly clientId: string;
  readonly cleanStart: boolean;
  readonly keepAliveSeconds: number;
  readonly properties: Readonly<Properties>;
  readonly will: Will | undefined;
  readonly user: string;
  readonly password: string;
}

const flagBits = {
  reserved: 1,
  clean: 2,
  will: 4,
  willQos: 0x18,
  willRetain: 0x20,
  password: 0x40,
  user: 0x80,
};

/** The beginning of the packet, which says in which form the rest is read and refused. */
export function decodeProtocol(cursor: Cursor): Protocol {
  const name = cursor.binary('protocol name');
  if (name !== 'MQTT' && name !== 'MQIsdp') {
    throw malformed(
      `expected connect packet with protocol name "MQTT", got ${goQuote(name.slice(0, 32))}`,
    );
  }
  const byte = cursor.byte('protocol level');
  const level = byte & 0x7f;
  return { level: (name === 'MQIsdp') === (level === 3) ? level : 0, isBridge: byte >= 0x80 };
}

export function decodeConnect(cursor: Cursor, { level, isBridge }: Protocol): Connect {
  if (level < 3 || level > 5) {
    throw new Refusal(reasons.unsupportedVersion, 'unacceptable protocol version');
  }
  const v5 = level === 5;
  const flags = cursor.byte('flags');
  checkFlags(flags, v5);
  const cleanStart = (flags & flagBits.clean) !== 0;
  const keepAliveSeconds = cursor.uint16('keep alive');
  const properties = v5 ? decodeProperties(cursor, 'connect') : noProperties;
  if (
    properties.authenticationData !== undefined &&
    properties.authenticationMethod === undefined
  ) {
    throw protocolError('authentication data without a method');
  }
  const clientId = decodeClientId(cursor, v5, cleanStart);
  const will = flags & flagBits.will ? decodeWill(cursor, flags, v5) : undefined;
  // MQTT 3.1 may announce credentials and leave them out.
  const has = (flag: number): boolean => (flags & flag) !== 0 && (level > 3 || !cursor.isAtEnd);
  const user = has(flagBits.user) ? decodeUser(cursor, v5) : '';
  const password = has(flagBits.password) ? utf8FromLatin1(cursor.binary('password')) : '';
  cursor.expectEnd();
  return {
    level,
    isBridge,
    clientId,
    cleanStart,
    keepAliveSeconds,
    properties,
    will,
    user,
    password,
  };
}

function checkFlags(flags: number, v5: boolean): void {
  const { reserved, will, willQos, willRetain, user, password } = flagBits;
  if (flags & reserved) throw malformed('connect flags reserved bit not set to 0');
  if (!(flags & will) && flags & (willQos | willRetain)) {
    throw malformed('if Will flag is set to 0, Will QoS and Will Retain must be 0 too');
  }
  if ((flags & willQos) === willQos) throw malformed('Will QoS can be 0, 1 or 2, got 3');
  if (!v5 && flags & password && !(flags & user)) {
    throw malformed('password flag set but username flag is not');
  }
}

function decodeClientId(cursor: Cursor, v5: boolean, cleanStart: boolean): string {
  const id = v5 ? cursor.string('client ID') : cursor.binary('client ID');
  if (id === '' && !v5 && !cleanStart) {
    throw new Refusal(
      reasons.badClientId,
      'when client ID is empty, clean session flag must be set to 1',
    );
  }
  if (!isMqttString(id)) throw new Refusal(reasons.badClientId, 'the client ID is not UTF-8');
  return utf8FromLatin1(id);
}

function decodeWill(cursor: Cursor, flags: number, v5: boolean): Will {
  const properties = v5 ? decodeProperties(cursor, 'will') : noProperties;
  const topic = cursor.string('Will topic');
  const payload = cursor.binary('Will message');
  const qos = (flags & flagBits.willQos) >> 3;
  return { topic, payload, qos, retain: (flags & flagBits.willRetain) !== 0, properties };
}

function decodeUser(cursor: Cursor, v5: boolean): string {
  const user = v5 ? cursor.string('user name') : cursor.binary('user name');
  if (!isMqttString(user)) throw new Refusal(reasons.badCredentials, 'the user name is not UTF-8');
  return utf8FromLatin1(user);
}

/** For the protocol trace; without the password. */
export function describeConnect(connect: Connect, clientId: string): string {
  const { keepAliveSeconds, will, cleanStart, user, password } = connect;
  const parts = [
    `clientID=${clientId}`,
    keepAliveSeconds > 0 &&
      `keepAlive=${formatDuration(BigInt(keepAliveSeconds * 1500) * millisecond)}`,
    will && `will=(topic=${utf8FromLatin1(will.topic)} QoS=${will.qos} retain=${will.retain})`,
    cleanStart && 'clean',
    user !== '' && `username=${user}`,
    password !== '' && 'password=****',
  ];
  return parts.filter(Boolean).join(' ');
}
