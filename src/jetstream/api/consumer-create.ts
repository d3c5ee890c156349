/**
 * CONSUMER.CREATE.<stream>[.<name>[.<filter>]] and, of old, CONSUMER.DURABLE.CREATE.<stream>.<name>:
 * `{"stream_name","config","action","pedantic"}` → the info of the consumer, new or changed. With `direct` or
 * `sourcing` the answer names the stream's identity in a header, so that whoever follows the stream sees when it
 * is another one.
 */
import type { GoStructValue } from '../../base/go-struct-decode.ts';
import { setConsumerLevel } from '../config/asset-metadata.ts';
import { consumerRequestShape } from '../config/config-shapes.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import { toldInfo } from '../consumer/told-info.ts';
import { apiError } from '../errors/error-table.ts';
import { addConsumer, type ConsumerAction, type ConsumerWish } from '../local/add-consumer.ts';
import type { Stream } from '../local/stream.ts';
import { identityBlock, identityHeader, streamIdentity } from '../stream/stream-identity.ts';
import type { ApiCall, ApiHandler } from './api-call.ts';
import { besideOthers, refuseOffline } from './consumer-info.ts';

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
  async handle(call) {
    const { place: asked, config, action, pedantic } = askedCreate(call);
    if (config.num_replicas > 1) throw apiError('JSStreamReplicasNotSupported');
    const stream = call.stream(asked.stream);
    const name = upgradeSourcing(stream, config, asked.consumer);
    checkIdentity(call, streamIdentity(stream), config);
    refuseOffline(stream.consumers.offline, config.durable_name ?? name);
    keepUnchangeable(stream.consumers.get(name)?.config, config);
    setConsumerLevel(config);
    const consumer = await addConsumer(stream, { config, action, pedantic });
    if (consumer.closed) throw apiError('JSConsumerCreate', 'consumer closed');
    if (config.direct || config.sourcing) call.answerHeader = identityBlock(stream);
    if (consumer.isPaused) {
      call.afterwards = () => consumer.events.paused(true, consumer.config.pause_until);
    }
    return { ...toldInfo(consumer) };
  },
};

/** Throws ApiError for what is wrong with the request itself. */
export function askedCreate(call: ApiCall): ConsumerWish & { readonly place: Place } {
  const request = call.decode(consumerRequestShape) as CreateRequest;
  const { action = '', pedantic = false } = request;
  const config = consumerConfigOf(request.config ?? {});
  const place = placeOf(call, config);
  checkPlace(place, config, request.stream_name ?? '');
  return { place, config, action, pedantic };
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

/**
 * Consumers with which other streams follow this one: on a stream that removes what is acknowledged they become
 * durable and acknowledge; elsewhere each time is another one, though they come with one name. Returns the name.
 */
function upgradeSourcing(stream: Stream, config: ConsumerConfig, name: string): string {
  if (!config.direct || !config.sourcing || config.name === undefined) return name;
  if (stream.config.retention === 'limits') {
    config.name = `${config.name}-${stream.consumers.newName()}`;
    return config.name;
  }
  makeSourcingDurable(config);
  return name;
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
export function checkIdentity(call: ApiCall, identity: string, config: ConsumerConfig): void {
  if (!config.direct && !config.sourcing) return;
  const expected = call.header(identityHeader) ?? '';
  if (expected !== '' && expected !== identity) {
    throw apiError('JSConsumerStreamIdentityMismatch', identity);
  }
}

/** What a request can not change of a consumer that is there. */
export function keepUnchangeable(known: ConsumerConfig | undefined, config: ConsumerConfig): void {
  if (known === undefined) return;
  config.pause_until = known.pause_until;
  if (!config.sourcing || config.durable_name === undefined) return;
  const { deliver_policy, opt_start_seq, opt_start_time } = known;
  Object.assign(config, { deliver_policy, opt_start_seq, opt_start_time });
}
