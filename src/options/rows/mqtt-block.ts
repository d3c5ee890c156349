import type { ConfNode } from '../../conf/node.ts';
import type { ParseContext } from '../read/parse-context.ts';
import { asInt } from '../read/readers.ts';
import type { MqttOptions } from '../types.ts';
import { freeDurationRow } from './free-duration-row.ts';
import { listenRows, simpleAuthorizationRow } from './listen-rows.ts';
import type { OptionRow } from './option-row.ts';
import { rateLimitRow } from './rate-limit-block.ts';
import { boolRow, durationRow, factsOf, intRow, stringRow } from './row-makers.ts';
import { tlsRow } from './tls-block.ts';

/** Packet identifiers have 16 bits, so no more can be in flight. */
const ACK_PENDING_MAX = 0xffff;

function readMaxAckPending(context: ParseContext, node: ConfNode, mqtt: MqttOptions): void {
  const value = asInt(node);
  if (value >= 0 && value <= ACK_PENDING_MAX) mqtt.maxAckPending = value;
  else {
    const shown = String(node.value);
    context.error(node, `invalid value ${shown}, should in [0..${ACK_PENDING_MAX}] range`);
  }
}

const itself = (mqtt: MqttOptions): MqttOptions => mqtt;

/** The `mqtt {}` block. */
export const mqttRows: OptionRow<MqttOptions>[] = [
  ...listenRows(itself),
  tlsRow(true, (mqtt, tls) => {
    mqtt.tls = tls;
  }),
  simpleAuthorizationRow(itself),
  rateLimitRow('for each MQTT client'),
  stringRow(['no_auth_user'], { doc: 'User of clients without credentials.' }, (mqtt, value) => {
    mqtt.noAuthUser = value;
  }),
  durationRow(
    ['ack_wait', 'ackwait'],
    { doc: 'When an unacknowledged QoS 1 message is sent again.', byDefault: '30s' },
    (mqtt, ns) => {
      mqtt.ackWaitNs = ns;
    },
  ),
  durationRow(
    ['js_api_timeout', 'api_timeout'],
    { doc: 'How long to wait for JetStream.', byDefault: '5s' },
    (mqtt, ns) => {
      mqtt.jsApiTimeoutNs = ns;
    },
  ),
  {
    keys: ['max_ack_pending', 'max_pending', 'max_inflight'],
    shape: 'integer',
    ...factsOf({
      doc: 'Maximum number of QoS 1 messages in flight per subscription.',
      byDefault: '1024',
    }),
    read: readMaxAckPending,
  },
  stringRow(['js_domain'], { doc: 'JetStream domain of the sessions.' }, (mqtt, value) => {
    mqtt.jsDomain = value;
  }),
  intRow(
    ['stream_replicas'],
    { doc: 'Replicas of the streams.', byDefault: 'one for each JetStream server, 3 at most' },
    (mqtt, value) => {
      mqtt.streamReplicas = value;
    },
  ),
  {
    keys: ['consumer_replicas'],
    shape: 'any',
    ...factsOf({ doc: 'Replicas of the consumers.' }),
    read: (context, node, _mqtt, key) => {
      context.warnField(node, key, 'consumer replicas setting ignored in this server version');
    },
  },
  boolRow(
    ['consumer_memory_storage'],
    { doc: 'Keep consumers in memory.', byDefault: 'false' },
    (mqtt, value) => {
      mqtt.consumerMemoryStorage = value;
    },
  ),
  {
    ...durationRow(
      ['consumer_inactive_threshold', 'consumer_auto_cleanup'],
      {
        doc: 'When unused consumers are deleted. Minutes need quotes here: `1m` is a million seconds.',
      },
      (mqtt, ns) => {
        mqtt.consumerInactiveThresholdNs = ns;
      },
    ),
    // A million seconds is a sensible value, and one minute in its place would delete the messages that wait for a device.
    minutes: 'need quotes',
  },
  boolRow(
    ['reject_qos2_publish'],
    { doc: 'Close clients that publish with QoS 2.', byDefault: 'false' },
    (mqtt, value) => {
      mqtt.rejectQoS2Publish = value;
    },
  ),
  boolRow(
    ['downgrade_qos2_subscribe'],
    { doc: 'Grant QoS 1 where QoS 2 was requested.', byDefault: 'false' },
    (mqtt, value) => {
      mqtt.downgradeQoS2Subscribe = value;
    },
  ),
  freeDurationRow(
    ['session_expiry'],
    {
      doc: 'How long a session of MQTT 3.1.1 is kept without a connection. Only tnatsd has this option.',
      byDefault: 'forever',
    },
    (mqtt, ns) => {
      mqtt.sessionExpiryNs = ns;
    },
  ),
  freeDurationRow(
    ['max_keep_alive'],
    {
      doc: 'The longest keep-alive that MQTT 5 clients may ask for. Only tnatsd has this option.',
      byDefault: 'unlimited',
    },
    (mqtt, ns) => {
      mqtt.maxKeepAliveNs = ns;
    },
  ),
  intRow(
    ['max_queued_messages'],
    {
      doc: 'Maximum number of messages queued for a disconnected device. The oldest are dropped first. Without it, messages are dropped only when the store is nearly full. -1 means never. Only tnatsd has this option.',
    },
    (mqtt, value) => {
      mqtt.maxQueuedMessages = value;
    },
  ),
  boolRow(
    ['strict'],
    {
      doc: 'Follow the standard where nats-server does not. Only tnatsd has this option.',
      byDefault: 'for MQTT 5 only',
    },
    (mqtt, value) => {
      mqtt.strict = value;
    },
  ),
  stringRow(
    ['advertise'],
    {
      doc: 'The `host:port` to which other servers send MQTT 5 clients in lame duck mode. Only tnatsd has this option.',
    },
    (mqtt, value) => {
      mqtt.advertise = value;
    },
  ),
];
