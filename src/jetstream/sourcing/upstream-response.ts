/** What an origin answers to the requests of mirrors and sources. Any client may answer in its place. */
import { decodeLeniently, field, type GoShape, pointerTo } from '../../base/go-struct-decode.ts';

export interface UpstreamResponse {
  /** For `decodeApiError`. */
  readonly error?: object;
  /** The rest is of a consumer. */
  readonly name?: string;
  readonly config?: {
    readonly deliver_subject?: string;
    readonly ack_policy?: string;
    readonly idle_heartbeat?: bigint;
  };
  readonly created?: string;
  readonly num_pending?: bigint;
  readonly delivered?: { readonly stream_seq?: bigint };
}

const shape: GoShape = {
  name: 'JSApiConsumerCreateResponse',
  fields: [
    field(
      'error',
      pointerTo(
        'ApiError',
        field('code', 'int32'),
        field('err_code', 'int32'),
        field('description', 'string'),
      ),
    ),
    field('name', 'string'),
    field(
      'config',
      pointerTo(
        'ConsumerConfig',
        field('deliver_subject', 'string'),
        field('ack_policy', 'string'),
        field('idle_heartbeat', 'int64'),
      ),
    ),
    field('created', 'string'),
    field('num_pending', 'uint64'),
    field('delivered', pointerTo('SequenceInfo', field('stream_seq', 'uint64'))),
  ],
};

/** Throws GoDecodeError. */
export function decodeUpstreamResponse(payload: Buffer): UpstreamResponse {
  return decodeLeniently(payload, shape);
}
