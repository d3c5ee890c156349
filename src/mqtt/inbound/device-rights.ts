/**
 * What a device may make the server do. Permissions that were written for topics must be enough, although a NATS
 * server also has subjects on which it takes orders, and answers on whatever reply subject it is given.
 */
import type { PermissionSet } from '../../auth/permissions.ts';
import { headerNames, headers } from '../../jetstream/stream/header-scan.ts';
import { matchesSubject } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { line } from '../message/headers.ts';

/** A key or object that is written through the prefix of a domain is no request. */
const serverRequest = /^\$(?:JS\.(?![^.]+\.API\.\$(?:KV|O)\.)|SYS\.REQ\.)/;

/**
 * Through JetStream's API a device could read what it may not subscribe to. So one that has permissions needs an entry
 * which names `$JS` or `$SYS`; no wildcard stands for them. None may name the streams of MQTT.
 */
export function isForbiddenRequest(
  permissions: PermissionSet | undefined,
  subject: string,
): boolean {
  if (!serverRequest.test(subject)) return false;
  if (subject.includes('.$MQTT_')) return true;
  const names = (entry: string): boolean =>
    entry.startsWith('$') && matchesSubject(wireSubject(entry), subject);
  return permissions !== undefined && !permissions.source.publish?.allow?.some(names);
}

/**
 * Who answers on a response topic:
 * - `everybody`: the device could publish there itself, or it is an inbox of the device.
 * - `clients`: it may only subscribe there. Streams do not acknowledge, which would be a message of the device's making.
 * - `devices`: it may do neither. The topic is no reply subject then, only a property for other devices.
 */
export type Responders = 'everybody' | 'clients' | 'devices';

export function respondersOf(permissions: PermissionSet | undefined, reply: string): Responders {
  if (isJetStreamTopic(reply) || isForbiddenRequest(permissions, reply)) return 'devices';
  if (permissions === undefined || permissions.canPublish(reply)) return 'everybody';
  if (!permissions.canSubscribe(reply)) return 'devices';
  return reply.startsWith('_INBOX.') ? 'everybody' : 'clients';
}

/** The header line that keeps streams from acknowledging on this reply subject; empty where they may. */
export function noAckLine(permissions: PermissionSet | undefined, reply: string): string {
  const mayAck = reply === '' || respondersOf(permissions, reply) === 'everybody';
  return mayAck ? '' : line(headerNames[headers.noAck]!, reply);
}

/** An answer of a NATS client there would be a request to JetStream. */
export function isJetStreamTopic(reply: string): boolean {
  return reply.startsWith('$JS.') && !reply.startsWith('$JS.ACK.');
}
