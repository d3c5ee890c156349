/** The streams and subjects of MQTT in an account, as nats-server names them. */

import { nameHash } from '../../base/name-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';

export const streams = {
  sessions: '$MQTT_sess',
  messages: '$MQTT_msgs',
  /** QoS 2 from clients, between PUBREC and PUBREL. */
  unreleased: '$MQTT_qos2in',
  /** QoS 2 to clients, between PUBREC and PUBCOMP. */
  releases: '$MQTT_out',
  retained: '$MQTT_rmsgs',
} as const;

export const prefixes = {
  all: '$MQTT.',
  messages: '$MQTT.msgs.',
  unreleased: '$MQTT.qos2.in.',
  releases: '$MQTT.out.pubrel.',
  retained: '$MQTT.rmsgs.',
  deliveries: '$MQTT.sub.',
  recall: '$MQTT.recall.',
  releaseDeliveries: '$MQTT.deliver.pubrel.',
} as const;

/** Of the names of this server's consumers of retained messages; see state-sharers.ts. */
export const retainedReaderPrefix = `${streams.retained}_tnatsd_`;

/** Of a stream that does not have its consumers yet; see session/rebuild-queues.ts. */
export const unfinishedSubject = (stream: string): string => `$MQTT.unfinished.${stream}`;

export function sessionSubject(domain: string, rest: string): string {
  return `$MQTT.sess.${domain === '' ? '' : `${wireSubject(domain)}.`}${rest}`;
}

/** See session/will-lease.ts. */
export function leaseSubject(domain: string, name: string): string {
  return sessionSubject(domain, `lease.${name}`);
}

export function unreleasedSubject(clientId: string, packetId: number | '*'): string {
  const id = wireSubject(clientId);
  // An id that is no token gets two, so that it is no other client's id.
  const name = /^[^ \t\r\n\f.*>]{1,2048}$/.test(id) ? id : `hash.${nameHash(clientId)}`;
  return `${prefixes.unreleased}${name}.${packetId}`;
}
