/** Bodies of the smaller requests. */
import { field, type GoInt, type GoShape, goTime } from '../../base/go-struct-decode.ts';

function shape(name: string, fields: GoShape['fields']): GoShape {
  return { name, fields };
}

const offset = field('offset', 'int');

export const shapes = {
  names: shape('JSApiStreamNamesRequest', [offset, field('subject', 'string')]),
  list: shape('JSApiStreamListRequest', [offset, field('subject', 'string')]),
  info: shape('JSApiStreamInfoRequest', [
    offset,
    field('deleted_details', 'bool'),
    field('subjects_filter', 'string'),
  ]),
  purge: shape('JSApiStreamPurgeRequest', [
    field('seq', 'uint64'),
    field('filter', 'string'),
    field('keep', 'uint64'),
  ]),
  msgDelete: shape('JSApiMsgDeleteRequest', [
    field('seq', 'uint64'),
    field('no_erase', 'bool'),
    field('tnatsd_give_up', { list: 'uint64' }),
  ]),
  msgGet: shape('JSApiMsgGetRequest', [
    field('seq', 'uint64'),
    field('last_by_subj', 'string'),
    field('next_by_subj', 'string'),
    field('batch', 'int'),
    field('max_bytes', 'int'),
    field('start_time', goTime),
    field('multi_last', { list: 'string' }),
    field('up_to_seq', 'uint64'),
    field('up_to_time', goTime),
    field('no_hdr', 'bool'),
  ]),
  consumers: shape('JSApiConsumersRequest', [offset]),
  consumerPause: shape('JSApiConsumerPauseRequest', [field('pause_until', goTime)]),
  consumerUnpin: shape('JSApiConsumerUnpinRequest', [field('group', 'string')]),
};

export interface NamesRequest {
  readonly offset?: GoInt;
  readonly subject?: string;
}

export interface InfoRequest {
  readonly offset?: GoInt;
  readonly deleted_details?: boolean;
  readonly subjects_filter?: string;
}

export interface PurgeBody {
  readonly seq?: bigint;
  readonly filter?: string;
  readonly keep?: bigint;
}

export interface MsgDeleteBody {
  readonly seq?: bigint;
  readonly no_erase?: boolean;
  readonly tnatsd_give_up?: readonly bigint[];
}

export interface MsgGetBody {
  readonly seq?: bigint;
  readonly last_by_subj?: string;
  readonly next_by_subj?: string;
  readonly batch?: number;
  readonly max_bytes?: number;
  readonly start_time?: string;
  readonly no_hdr?: boolean;
}
