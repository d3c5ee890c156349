/**
 * A mirror: a stream that is the copy of another one, with its sequences and times. What is missing there
 * is skipped here. Its position is the end of its store: what a failed commit lost is asked for again.
 */

import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamSource } from '../config/stream-config.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import { mirrorConsumerName } from './consumer-names.ts';
import { CopiedTimes } from './copied-times.ts';
import type { LastCopied } from './history-check.ts';
import { withoutForeignHeaders } from './source-header.ts';
import type { SourcedMsg, SourceInflow } from './source-inflow.ts';
import { type StreamSourceInfo, sourceInfoOf } from './source-info.ts';
import type { SourcePositions } from './source-positions.ts';
import { SourceTransforms, sourceFilters } from './source-transforms.ts';
import { lastOfMirror, timeAt } from './stored-copies.ts';
import { Upstream, type UpstreamMsg, type UpstreamRules } from './upstream.ts';

type StreamView = Pick<
  StreamContext,
  'account' | 'host' | 'name' | 'config' | 'store' | 'replica' | 'publishInternal'
>;

export class Mirror implements StreamPart, UpstreamRules {
  readonly kind = 'mirror';
  readonly identity = '';
  readonly source: StreamSource;
  readonly consumerName: string;
  upstream: Upstream;
  private readonly stream: StreamView;
  private readonly transforms: SourceTransforms;
  private readonly times: CopiedTimes;
  private readonly time = { hi: 0, lo: 0 };

  /** The stream's configuration has a mirror. */
  constructor(stream: StreamView, source: StreamSource, positions: SourcePositions) {
    this.times = new CopiedTimes(stream, positions, 'mirror');
    this.stream = stream;
    this.source = source;
    this.consumerName = mirrorConsumerName(stream);
    this.transforms = new SourceTransforms(source, stream.host.random);
    this.upstream = new Upstream(stream, this);
  }

  onLeader(leads: boolean): void {
    if (leads) this.upstream.start();
    else {
      this.upstream.close();
      this.upstream = new Upstream(this.stream, this);
    }
  }

  stop(): void {
    this.upstream.close();
  }

  info(): StreamSourceInfo {
    const info = sourceInfoOf(this.source, this.upstream, 0);
    // nats-server knows the filter once it has heard from the origin.
    return info.active < 0n ? { ...info, filter_subject: undefined } : info;
  }

  /** See Upstream. */
  hurry(): void {
    this.upstream.hurry();
  }

  onFailed(): void {
    this.upstream.retry();
  }

  start(): Partial<ConsumerConfig> {
    const { opt_start_seq: sequence, opt_start_time: time } = this.source;
    const filters = sourceFilters(this.source);
    const last = this.stream.store.tailSequence;
    if (last > 0) {
      const next = BigInt(last + 1);
      return { ...filters, deliver_policy: 'by_start_sequence', opt_start_seq: next };
    }
    if (sequence) {
      return { ...filters, deliver_policy: 'by_start_sequence', opt_start_seq: sequence };
    }
    if (time) return { ...filters, deliver_policy: 'by_start_time', opt_start_time: time };
    return filters;
  }

  async lastCopied(): Promise<LastCopied | undefined> {
    const stored = await lastOfMirror(this.stream);
    const { store, replica } = this.stream;
    const noted = this.times.resume('');
    if (noted?.sequence === store.tailSequence) return noted;
    // A replica that was filled does not know the time of a removed message.
    if (stored !== undefined || replica !== undefined) return stored;
    const { lastSequence: sequence, lastTimeHi, lastTimeLo } = store.state();
    const timeNs = nanosToBigInt(lastTimeHi, lastTimeLo);
    if (sequence === 0 || timeNs === 0n) return undefined;
    return { sequence, timeNs, newestNs: timeNs, isSame: () => true };
  }

  async hasCopy(sequence: number, timeNs: bigint): Promise<boolean> {
    return (await timeAt(this.stream, sequence)) === timeNs;
  }

  onOpen(delivered: number): number {
    const { store } = this.stream;
    store.stageSkip(delivered, store.stagedLastTimeHi, store.stagedLastTimeLo);
    return store.tailSequence;
  }

  convert({ subject, header, payload, ack }: UpstreamMsg, inflow: SourceInflow): SourcedMsg {
    this.times.schedule();
    setNanosFromBigInt(this.time, BigInt(ack.time));
    return {
      subject: this.transforms.apply(subject),
      header: withoutForeignHeaders(header),
      payload,
      sequence: ack.streamSequence,
      timeHi: this.time.hi,
      timeLo: this.time.lo,
      inflow,
      origin: ack.streamSequence,
      originTime: ack.time,
    };
  }

  /** The store has the position, and without replicas also the time. */
  onTaken(origin: number, _sequence: number, time: string): void {
    if (this.stream.replica !== undefined)
      this.times.note({ sequence: origin, identity: '' }, time);
  }

  onIdentity(): boolean {
    return false;
  }
}
