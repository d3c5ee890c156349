/**
 * A mirror: a stream that is the copy of another one, with its sequences and times. What is missing there
 * is skipped here. Its position is the end of its store: what a failed commit lost is asked for again.
 */

import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { allowsStaleReads } from '../config/feature-keys.ts';
import type { StreamSource } from '../config/stream-config.ts';
import type { DirectGet } from '../stream/direct/direct-get.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import { changeRecordName, decodeChange, encodeChange } from './change-record.ts';
import { mirrorConsumerName } from './consumer-names.ts';
import { CopiedTimes } from './copied-times.ts';
import type { LastCopied } from './history-check.ts';
import type { HistoryChange } from './origin-history.ts';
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
> & { readonly directGet: Pick<DirectGet, 'start' | 'stop' | 'onConfig'> };

export class Mirror implements StreamPart, UpstreamRules {
  readonly kind = 'mirror';
  readonly identity = '';
  readonly source: StreamSource;
  readonly consumerName: string;
  upstream: Upstream;
  private readonly stream: StreamView;
  private readonly transforms: SourceTransforms;
  private readonly times: CopiedTimes;
  private readonly positions: SourcePositions;
  private leads = false;
  private readonly time = { hi: 0, lo: 0 };

  /** The stream's configuration has a mirror. */
  constructor(stream: StreamView, source: StreamSource, positions: SourcePositions) {
    this.times = new CopiedTimes(stream, positions, 'mirror');
    this.positions = positions;
    this.stream = stream;
    this.source = source;
    this.consumerName = mirrorConsumerName(stream);
    this.transforms = new SourceTransforms(source, stream.host.random);
    this.upstream = new Upstream(stream, this);
  }

  get savedChange(): HistoryChange | undefined {
    return decodeChange(this.positions.get(changeRecordName));
  }

  /** With `mirror_direct`, it would respond in its origin's name with messages of another history. */
  get withholdsGets(): boolean {
    return this.stream.config.mirror_direct && this.savedChange !== undefined;
  }

  /** Whether it is recent enough for `mirror_direct`. Only its leader has a link to the origin, and so can know that. */
  get servesOrigin(): boolean {
    return this.upstream.isFresh || allowsStaleReads(this.stream.config);
  }

  onFreshness(): void {
    this.stream.directGet.onConfig();
  }

  onChange(change: HistoryChange | undefined): void {
    const { stream } = this;
    const last = this.upstream.history.check?.last;
    // Later checks need it, even if the mirror removes the message meanwhile.
    if (change !== undefined && last !== undefined)
      this.times.note({ sequence: last.sequence, identity: '' }, String(last.timeNs));
    const record = encodeChange(change);
    // It holds at once, even if the disk refuses it.
    if (stream.replica === undefined) this.positions.durable.set(changeRecordName, record);
    this.positions.note(changeRecordName, record, 0);
    stream.replica?.proposePosition(changeRecordName, record);
    this.updateGets();
  }

  onConfig(): void {
    this.updateGets();
  }

  /** A replica decides by itself when its direct gets begin. */
  private updateGets(): void {
    if (this.withholdsGets) this.stream.directGet.stop();
    else if (this.leads && this.stream.replica === undefined) this.stream.directGet.start();
  }

  onLeader(leads: boolean): void {
    this.leads = leads;
    this.updateGets();
    if (leads) this.upstream.start();
    else {
      this.upstream.close();
      this.upstream = new Upstream(this.stream, this);
      this.onFreshness();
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
    const isNewest = noted !== undefined && noted.sequence >= (stored?.sequence ?? 0);
    if (isNewest && noted.sequence <= store.tailSequence) return noted;
    // A replica that was filled does not know the time of a removed message.
    if (stored !== undefined || replica !== undefined) return stored;
    const { lastSequence: sequence, lastTimeHi, lastTimeLo } = store.state();
    const timeNs = nanosToBigInt(lastTimeHi, lastTimeLo);
    if (sequence === 0 || timeNs === 0n) return undefined;
    // A purge may have moved the end of the store.
    return { sequence, mayBeEarlier: true, timeNs, newestNs: timeNs, isSame: () => true };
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
      subject: this.transforms.apply(subject, this.stream.config),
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

  /** The store has the position, but may remove the message or skip past it. */
  onTaken(origin: number, _sequence: number, time: string): void {
    this.times.note({ sequence: origin, identity: '' }, time);
  }

  onIdentity(): boolean {
    return false;
  }
}
