/** What STREAM.INFO and its likes tell, with nats-server's keys in nats-server's order. */
import type { JsonText } from '../../base/go-json.ts';
import { nanosWithin, secondsOf } from '../../base/nanos.ts';
import { omitEmpty } from '../../base/omit-empty.ts';
import { rfc3339, rfc3339Of, zeroTimeText } from '../../base/rfc3339.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { headsOf } from '../../store/stream-store.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { StreamSourceInfo } from '../sourcing/source-info.ts';
import { gapEndMin } from '../stream/sequence-gap.ts';
import type { Stream } from './stream.ts';

export interface StreamStateInfo {
  messages: number;
  bytes: number;
  first_seq: number;
  first_ts: string;
  last_seq: number;
  last_ts: string;
  num_subjects: number | undefined;
  /** Only when they are asked for (stream-details.ts). */
  subjects: JsonText | undefined;
  num_deleted: number | undefined;
  deleted: JsonText | undefined;
  lost: { msgs: readonly number[] | null; bytes: number } | undefined;
  consumer_count: number;
}

export interface StreamInfo {
  config: StreamConfig;
  created: string;
  state: StreamStateInfo;
  domain: string | undefined;
  cluster: object | undefined;
  mirror: StreamSourceInfo | undefined;
  sources: StreamSourceInfo[] | undefined;
  alternates: object[] | undefined;
  ts: string;
}

interface StreamView extends Pick<Stream, 'store' | 'beginsGiven'> {
  readonly consumers: { listed(): Iterable<unknown> };
}

export function streamState(stream: StreamView): StreamStateInfo {
  const state = stream.store.state();
  return {
    messages: state.msgs,
    bytes: state.bytes,
    first_seq: Math.max(state.firstSequence, stream.beginsGiven ? 1 : 0),
    first_ts: timeOf(state.firstTimeHi, state.firstTimeLo),
    last_seq: state.lastSequence,
    last_ts: timeOf(state.lastTimeHi, state.lastTimeLo),
    num_subjects: omitEmpty(state.numSubjects),
    subjects: undefined,
    // After the gap of a restore, the true number would fail every info in Go on a 32-bit machine.
    num_deleted: omitEmpty(
      Math.min(state.numDeleted, state.lastSequence < gapEndMin ? Infinity : 2 ** 31 - 1),
    ),
    deleted: undefined,
    lost: state.lost,
    consumer_count: [...stream.consumers.listed()].length,
  };
}

/** After a removal, the time of the new first message may still be on its way from the disk. */
export async function addFirstTime(
  { store }: Pick<Stream, 'store'>,
  state: StreamStateInfo,
): Promise<void> {
  if (state.messages === 0 || state.first_ts !== zeroTimeText) return;
  const heads = headsOf(store);
  const msg = new StoredMsg();
  try {
    await heads.warm(state.first_seq);
    if (heads.read(state.first_seq, msg) === 'ok') state.first_ts = timeOf(msg.timeHi, msg.timeLo);
  } catch {
    // The store reports a block that it cannot read, and the rest of the state is still right.
  }
}

/** `config`: as it is told, which may be more than what is stored. */
export function streamInfo(stream: Stream, config: StreamConfig): StreamInfo {
  const info: StreamInfo = {
    config,
    created: rfc3339(stream.createdNs),
    state: streamState(stream),
    domain: omitEmpty(stream.account.js.domain),
    cluster: undefined,
    mirror: stream.mirror?.info(),
    sources: omitEmpty(stream.sources.infos()),
    alternates: undefined,
    ts: rfc3339(stream.host.clock.nowNs()),
  };
  return stream.account.js.cluster?.completeInfo(stream, info) ?? info;
}

function timeOf(hi: number, lo: number): string {
  return hi + lo === 0 ? zeroTimeText : rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo));
}
