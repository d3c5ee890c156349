/**
 * Streams that this stream reads from, each with filters and transforms of its own. Messages get sequences
 * of this stream; a header keeps where they came from, and from it the position is found again.
 *
 * A source begins behind its durable position (source-positions.ts), also after a commit that failed.
 */

import type { Timer } from '../../platform/clock.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { sourceName } from '../config/source-name.ts';
import type { StreamConfig, StreamSource } from '../config/stream-config.ts';
import { withHeaderAdded, withoutHeader } from '../stream/header-edit.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import { sourceConsumerName } from './consumer-names.ts';
import { CopiedTimes } from './copied-times.ts';
import { FormerPosition } from './former-position.ts';
import type { LastCopied } from './history-check.ts';
import { sourceHeader, sourceHeaderName, withoutForeignHeaders } from './source-header.ts';
import type { SourcedMsg, SourceInflow } from './source-inflow.ts';
import { type StreamSourceInfo, sourceInfoOf } from './source-info.ts';
import { type Position, SourcePositions } from './source-positions.ts';
import { SourceStart } from './source-start.ts';
import { SourceTransforms, sourceFilters } from './source-transforms.ts';
import { lastOfSource } from './stored-copies.ts';
import { Upstream, type UpstreamMsg, type UpstreamRules } from './upstream.ts';

type StreamView = Pick<
  StreamContext,
  | 'account'
  | 'host'
  | 'name'
  | 'config'
  | 'store'
  | 'committer'
  | 'replica'
  | 'leads'
  | 'closed'
  | 'publishInternal'
>;

/** When the disk did not say where the sources were left. */
const recoverAgainMs = 10_000;

class Source implements UpstreamRules {
  readonly kind = 'source';
  readonly source: StreamSource;
  readonly name: string;
  readonly consumerName: string;
  readonly upstream: Upstream;
  identity: string;
  /** The origin has refused the known identity, and has not named its new one yet. */
  private recreated = false;
  /** A position in a history that the origin does not have. */
  private abandoned: Position | undefined;
  /** What waits until it has a consumer. */
  readonly afterOpen: (() => void)[] = [];
  /** Where the last consumer began: what is before is not wanted. */
  private begun = 0;
  private readonly owner: Sources;
  private readonly firstStart: SourceStart;
  private readonly former: FormerPosition;
  private readonly times: CopiedTimes;
  private readonly transforms: SourceTransforms;

  constructor(owner: Sources, source: StreamSource, all: readonly StreamSource[]) {
    const { stream } = owner;
    this.owner = owner;
    this.source = source;
    this.name = sourceName(source);
    this.consumerName = sourceConsumerName(stream, source, all);
    this.transforms = new SourceTransforms(source, stream.host.random);
    this.times = new CopiedTimes(stream, owner.positions, this.name);
    this.firstStart = new SourceStart(stream, owner.positions, this.name);
    this.former = new FormerPosition(stream, owner.positions, this.name);
    this.upstream = new Upstream(stream, this);
    this.identity = owner.positions.get(this.name)?.identity ?? '';
  }

  /** What is durable of the upstream stream as it is now; 0: nothing. */
  get position(): number {
    return this.isOtherStream ? 0 : (this.stored?.sequence ?? 0);
  }

  private get stored(): Position | undefined {
    const stored = this.owner.positions.get(this.name);
    return stored === this.abandoned ? undefined : stored;
  }

  /** A restored stream has a new identity too, so only the check of its history says what is new. */
  get isOtherStream(): boolean {
    return this.recreated || this.isOther(this.stored?.identity ?? '');
  }

  async lastCopied(): Promise<LastCopied | undefined> {
    const { stored } = this;
    if (stored === undefined) return undefined;
    const noted = this.times.resume(stored.identity);
    // Otherwise a server that keeps no times has copied the last message.
    if (noted?.sequence === stored.sequence) return noted;
    if (!this.isOtherStream) return undefined;
    return lastOfSource(this.owner.stream, this.name, stored.sequence);
  }

  /** The position holds for the origin's new identity too. */
  onConfirmed(sequence: number, timeNs: bigint): void {
    if (!this.isOtherStream) return;
    const position = { sequence, identity: this.identity };
    this.owner.positions.note(this.name, position, 0);
    this.owner.stream.replica?.proposePosition(this.name, position);
    this.times.note(position, String(timeNs));
  }

  restart(): void {
    this.abandoned = this.owner.positions.get(this.name);
    this.begun = 0;
  }

  /** Servers of before 2.15 tell no identity. */
  private isOther(identity: string): boolean {
    return identity !== '' && this.identity !== '' && identity !== this.identity;
  }

  start(): Partial<ConsumerConfig> {
    const filters = sourceFilters(this.source);
    const next = Math.max(this.position, this.begun) + 1;
    if (next > 1) {
      return { ...filters, deliver_policy: 'by_start_sequence', opt_start_seq: BigInt(next) };
    }
    const { opt_start_seq: sequence, opt_start_time: time } = this.source;
    if (sequence) {
      return { ...filters, deliver_policy: 'by_start_sequence', opt_start_seq: sequence };
    }
    this.firstStart.save();
    const isNew = this.isOtherStream || this.abandoned !== undefined;
    const from = isNew ? time : this.firstStart.time(time);
    if (!from) return filters;
    return { ...filters, deliver_policy: 'by_start_time', opt_start_time: from };
  }

  onOpen(delivered: number, identity: string): number {
    this.identity = identity;
    this.recreated = false;
    const known = this.owner.positions.get(this.name);
    if (known !== undefined && this.isOther(known.identity)) this.former.keep(known);
    this.begun = delivered;
    this.release();
    return Math.max(this.position, delivered);
  }

  /** It has a consumer, or needs none any more. */
  release(): void {
    for (const action of this.afterOpen.splice(0)) action();
  }

  onIdentity(identity: string | undefined): boolean {
    if (identity === undefined ? this.identity === '' : !this.isOther(identity)) return false;
    const { stream } = this.owner;
    stream.host.logger.warn(
      `JetStream source stream "${this.source.name}" for stream ` +
        `'${stream.account.name} > ${stream.name}' was recreated, resetting source state`,
    );
    this.identity = '';
    this.recreated = true;
    this.begun = 0;
    return true;
  }

  convert(
    { subject, header, payload, ack }: UpstreamMsg,
    inflow: SourceInflow,
  ): SourcedMsg | undefined {
    if (header !== undefined && this.former.wasCopied(header)) return undefined;
    this.times.schedule();
    const origin = sourceHeader(this.name, ack.streamSequence, subject, this.identity);
    const own = header && withoutHeader(header, sourceHeaderName);
    return {
      subject: this.transforms.apply(subject, this.owner.stream.config),
      header: withHeaderAdded(withoutForeignHeaders(own), sourceHeaderName, origin),
      payload,
      sequence: 0,
      timeHi: 0,
      timeLo: 0,
      inflow,
      origin: ack.streamSequence,
      originTime: ack.time,
    };
  }

  onTaken(origin: number, sequence: number, time: string): void {
    const position = { sequence: origin, identity: this.identity };
    this.owner.positions.note(this.name, position, sequence);
    // Replicas take the position from the stored messages.
    if (sequence > 0 || this.owner.stream.replica === undefined) this.times.note(position, time);
  }
}

export class Sources implements StreamPart {
  readonly stream: StreamView;
  readonly positions: SourcePositions;
  private readonly sources = new Map<string, Source>();
  private recovered: Promise<void> | undefined;
  private timer: Timer | undefined;

  constructor(stream: StreamView) {
    this.stream = stream;
    this.positions = new SourcePositions(stream);
  }

  /** Finds out where the sources were left. What the disk does not say now it is asked again. */
  async recover(): Promise<void> {
    const { config, account, name } = this.stream;
    const isCopy = config.mirror !== undefined || (config.sources ?? []).length > 0;
    if (!isCopy && !this.positions.hasNotes) return;
    try {
      this.recovered ??= this.positions.recover();
      await this.recovered;
    } catch (error) {
      this.recovered = undefined;
      const { logger } = account.host;
      const label = `'${account.name} > ${name}'`;
      logger.error(
        `JetStream could not recover the source positions of ${label}: ${(error as Error).message}`,
      );
    }
  }

  onLeader(leads: boolean): void {
    if (leads) void this.follow();
    else this.leave();
  }

  onConfig(old: StreamConfig): void {
    // The headers of a promoted mirror have not been read yet.
    if (old.mirror !== undefined && this.stream.config.mirror === undefined)
      this.recovered = undefined;
    if (old.sources !== this.stream.config.sources) void this.follow();
  }

  onCommitted(): void {
    if (this.stream.config.sources !== undefined) this.positions.keepShort();
  }

  onFailed(): void {
    this.positions.rollBack();
    for (const { upstream } of this.sources.values()) upstream.retry();
  }

  /** See Upstream. */
  hurry(): void {
    for (const { upstream } of this.sources.values()) upstream.hurry();
  }

  /** Runs `action` when this source has a consumer. False: it is none of those that are read here. */
  whenReading(source: StreamSource, action: () => void): boolean {
    const reading = this.sources.get(sourceName(source));
    if (reading?.upstream.isOpen) action();
    else reading?.afterOpen.push(action);
    return reading !== undefined;
  }

  private leave(): void {
    this.timer?.clear();
    for (const { upstream } of this.sources.values()) upstream.close();
    this.sources.clear();
  }

  async stop(deleted: boolean): Promise<void> {
    if (deleted) for (const source of this.sources.values()) source.release();
    this.leave();
    await this.positions.close(deleted);
  }

  upstreams(): Upstream[] {
    return [...this.sources.values()].map(({ upstream }) => upstream);
  }

  infos(): StreamSourceInfo[] {
    return [...this.sources.values()].map(({ source, upstream, position }) =>
      sourceInfoOf(source, upstream, position),
    );
  }

  /** Reads from the configured sources and from no other, as soon as it is known where they were left. */
  private async follow(): Promise<void> {
    await this.recover();
    const { config, closed, leads, account } = this.stream;
    if (closed || !leads) return;
    const isKnown = this.recovered !== undefined || (config.sources ?? []).length === 0;
    if (isKnown) this.followNow();
    else {
      this.timer?.clear();
      this.timer = account.host.timers.after(recoverAgainMs, () => void this.follow());
    }
  }

  private followNow(): void {
    const configured = this.stream.config.sources ?? [];
    const wanted = new Map(configured.map((source) => [sourceName(source), source]));
    for (const [name, reading] of [...this.sources]) {
      const source = wanted.get(name);
      const consumer = source && sourceConsumerName(this.stream, source, configured);
      if (consumer === reading.consumerName) continue;
      reading.upstream.close();
      reading.release();
      this.sources.delete(name);
    }
    for (const [name, source] of wanted) {
      if (this.sources.has(name)) continue;
      const added = new Source(this, source, configured);
      this.sources.set(name, added);
      added.upstream.start();
    }
  }
}
