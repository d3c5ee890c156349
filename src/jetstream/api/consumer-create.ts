/**
 * CONSUMER.CREATE.<stream>[.<name>[.<filter>]] and, of old, CONSUMER.DURABLE.CREATE.<stream>.<name>:
 * `{"stream_name","config","action","pedantic"}` → the info of the consumer, new or changed. With `direct` or
 * `sourcing` the answer names the stream's identity in a header, so that whoever follows the stream sees when it
 * is another one.
 */

import type { GoStructValue } from '../../base/go-struct-decode.ts';
import { kindTexts } from '../../connection/client-info.ts';
import { connectionKinds } from '../../connection/kinds.ts';
import { internalRowOf, isClosed } from '../../subject/find-internal.ts';
import { isReservedForStream, mayBeOfServer } from '../../subject/reserved-destination.ts';
import { consumerRequestShape } from '../config/config-shapes.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import { apiError } from '../errors/error-table.ts';
import type { ConsumerAction } from '../local/add-consumer.ts';
import { identityHeader, streamIdentity } from '../stream/stream-identity.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { ConsumerCreateRequest } from './catalog.ts';
import { besideOthers } from './consumer-info.ts';

interface CreateRequest {
  readonly stream_name?: string;
  readonly config?: GoStructValue;
  readonly action?: ConsumerAction;
  readonly pedantic?: boolean;
}

export const consumerCreate: ApiHandler = {
  subjects: ['CONSUMER.CREATE.*', 'CONSUMER.CREATE.*.>', 'CONSUMER.DURABLE.CREATE.*.*'],
  type: 'consumer_create_response',
  alongside: besideOthers,
  before(call) {
    call.decode(consumerRequestShape);
  },
  handle: (call, catalog) => catalog.createConsumer(call, decodeCreateRequest(call)),
};

/** Throws ApiError for what is wrong with the request itself. */
export function decodeCreateRequest(call: ApiCall): ConsumerCreateRequest {
  const request = call.decode(consumerRequestShape) as CreateRequest;
  const { action = '', pedantic = false } = request;
  const config = consumerConfigOf(request.config ?? {});
  const place = placeOf(call, config);
  checkPlace(place, config, request.stream_name ?? '');
  checkInternalDelivery(call, place.stream, config.deliver_subject ?? '');
  return { stream: place.stream, name: place.consumer, config, action, pedantic };
}

/** Mirrors, sources and MQTT devices believe what a consumer delivers to them, so only servers make such consumers. */
function checkInternalDelivery({ request }: ApiCall, stream: string, deliver: string): void {
  const row = internalRowOf(deliver);
  if (!isClosed(row)) return;
  const { client, from, reply } = request;
  // A member that is a nats-server or an older tnatsd marks no reply subject, but it names the kind of its own clients.
  const kind = client === undefined ? from && kindTexts[from.kind] : client.kind;
  const isFromOutside = kind === kindTexts[connectionKinds.leaf] || client?.svc !== undefined;
  const isRefused =
    !mayBeOfServer(reply) ||
    kind === kindTexts[connectionKinds.client] ||
    (isFromOutside && row.senders === 'members');
  if (isRefused || isReservedForStream(deliver, stream))
    throw apiError('JSConsumerInvalidDeliverSubject');
}

/** What the subject says. */
interface Place {
  readonly form: 'ephemeral' | 'durable' | 'named';
  readonly stream: string;
  readonly consumer: string;
  readonly filter: string;
}

function placeOf({ tokens }: ApiCall, config: ConsumerConfig): Place {
  const [, second = '', third = '', fourth = '', fifth = ''] = tokens;
  if (second === 'DURABLE') {
    return { form: 'durable', stream: fourth, consumer: fifth, filter: '' };
  }
  if (tokens.length === 3) {
    return { form: 'ephemeral', stream: third, consumer: config.name ?? '', filter: '' };
  }
  return { form: 'named', stream: third, consumer: fourth, filter: tokens.slice(4).join('.') };
}

/** Subject and body must say the same; the name in the subject counts. */
function checkPlace(asked: Place, config: ConsumerConfig, stream: string): void {
  const { form, consumer, filter } = asked;
  const { durable_name } = config;
  if (asked.stream !== stream) throw apiError('JSStreamMismatch');
  if (/[\\/]/.test(consumer)) throw apiError('JSConsumerNameContainsPathSeparators');
  if (form === 'durable' && durable_name === undefined)
    throw apiError('JSConsumerDurableNameNotSet');
  if (form === 'ephemeral') {
    if (durable_name !== undefined) throw apiError('JSConsumerEphemeralWithDurableName');
  } else {
    if (durable_name !== undefined && durable_name !== consumer) {
      throw apiError('JSConsumerDurableNameNotMatchSubject');
    }
    config.name = consumer;
  }
  if (filter === '') return;
  if (config.filter_subjects !== undefined) throw apiError('JSConsumerMultipleFiltersNotAllowed');
  if (config.filter_subject !== filter) throw apiError('JSConsumerCreateFilterSubjectMismatch');
}

export function makeSourcingDurable(config: ConsumerConfig): void {
  config.direct = undefined;
  config.durable_name = config.name;
  config.ack_policy = 'flow_control';
  config.ack_wait = undefined;
  config.max_deliver = undefined;
  config.inactive_threshold = undefined;
}

/** Throws JSConsumerStreamIdentityMismatch when the request is about an earlier stream of the name. */
export function checkIdentity(call: ApiCall, createdNs: bigint, config: ConsumerConfig): void {
  if (!config.direct && !config.sourcing) return;
  const expected = call.header(identityHeader) ?? '';
  const identity = streamIdentity({ createdNs });
  if (expected !== '' && expected !== identity)
    throw apiError('JSConsumerStreamIdentityMismatch', identity);
}

/** What a request can not change of a consumer that is there. */
export function keepUnchangeable(known: ConsumerConfig | undefined, config: ConsumerConfig): void {
  if (known === undefined) return;
  config.pause_until = known.pause_until;
  if (!config.sourcing || config.durable_name === undefined) return;
  const { deliver_policy, opt_start_seq, opt_start_time } = known;
  Object.assign(config, { deliver_policy, opt_start_seq, opt_start_time });
}
