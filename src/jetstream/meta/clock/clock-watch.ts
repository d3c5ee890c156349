/**
 * Keeps the clock of JetStream (context/cluster-clock.ts) at the cluster's time. It compares this server's clock with those
 * of the other members at the start, every ten seconds, after a jump, and when a server arrives.
 *
 * A time that is too late makes messages expire early. A time that is too early does the same, because messages get it as
 * their time stamp. So while two servers disagree and nothing decides between them, messages get the later time and
 * expire by the earlier one.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { type ClockSetting, clockToleranceMs } from '../../context/cluster-clock.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { UnfitLeadership } from '../peers/unfit-leadership.ts';
import { without } from '../place/peer-sets.ts';
import { type Agreement, agreeOnTime, isSameTime } from './agree-on-time.ts';
import { ClockPoll } from './clock-poll.ts';
import type { ClockReading } from './clock-reading.ts';
import { disputedText, rightAgainText, uncheckedText, wrongText } from './clock-texts.ts';

/** `unguarded`: no other member can be asked, because they are nats-servers or older versions. */
type ClockState = 'unchecked' | 'unguarded' | 'right' | 'wrong' | 'disputed';

const everyMs = 10_000;
/** Checks begin no closer to each other. */
const gapMs = 200;
/** After a start, streams wait this long for the first check. Then they serve without it, but nothing expires. */
const startWaitMs = 3000;
/** A wrong clock has to come this close, so that one at the edge of the tolerance does not change leaders again and again. */
const rightAgainMs = 0.6 * clockToleranceMs;
/** Time stamps never go back, so one that is further ahead would keep a stream from expiring for too long. */
const disputeMsMax = 24 * 3_600_000;

export class ClockWatch implements ClusterPart {
  /** What is wrong, in the words of /healthz. */
  error: string | undefined = uncheckedText;
  /** Streams and consumers may start. Once true, it stays true. */
  allowsStreams = false;
  private readonly cluster: ClusterContext;
  private readonly poll: ClockPoll;
  private readonly leadership: UnfitLeadership;
  private state: ClockState = 'unchecked';
  private isConfirmed = false;
  /** The other members whose clocks were wrong at the last check. */
  private wrongPeers: readonly PeerId[] = [];
  /** This and the next three are of the monotonic clock. Undefined before `start`. */
  private startMs: number | undefined;
  private askedMs = Number.NEGATIVE_INFINITY;
  /** When the newest check began whose result is in use. */
  private usedMs = Number.NEGATIVE_INFINITY;
  private dueMs = Number.POSITIVE_INFINITY;
  private timer: Timer | undefined;
  private hasNews = false;

  constructor(cluster: ClusterContext) {
    this.cluster = cluster;
    this.leadership = cluster.add(new UnfitLeadership(cluster, 'wrongClock'));
    this.poll = new ClockPoll(cluster, {
      ownReading: () => this.ownReading(),
      onNews: () => this.checkAfter(0),
    });
    cluster.host.clock.onJump = () => this.onNews();
  }

  get isChecked(): boolean {
    return this.state !== 'unchecked';
  }

  isWrongOn(peer: PeerId): boolean {
    return this.wrongPeers.includes(peer);
  }

  start(): void {
    this.startMs = this.cluster.host.clock.monotonicMs();
    this.checkAfter(0);
  }

  onPeerArrived(): void {
    this.onNews();
  }

  onMetaChange(): void {
    this.checkAfter(0);
  }

  stop(): void {
    this.timer?.clear();
  }

  private onNews(): void {
    this.hasNews = true;
    this.checkAfter(0);
  }

  private checkAfter(delayMs: number): void {
    const { host, js, isStopped } = this.cluster;
    const nowMs = host.clock.monotonicMs();
    const dueMs = Math.max(nowMs + delayMs, this.askedMs + gapMs);
    if (isStopped || this.startMs === undefined || dueMs >= this.dueMs) return;
    this.timer?.clear();
    this.dueMs = dueMs;
    this.timer = js.host.timers.after(Math.ceil(dueMs - nowMs), () => void this.check());
  }

  private async check(): Promise<void> {
    const askedMs = this.cluster.host.clock.monotonicMs();
    const isStarting = !this.isChecked && askedMs - this.startMs! < startWaitMs;
    const { hasNews } = this;
    this.askedMs = askedMs;
    this.hasNews = false;
    this.dueMs = Number.POSITIVE_INFINITY;
    this.checkAfter(isStarting ? gapMs : everyMs);
    const peers = this.others.filter((peer) => !this.cannotAnswer(peer));
    if (!isStarting && !this.isChecked) this.onUnanswered();
    const readings = await this.poll.ask(peers, hasNews, (some) => this.useEarly(askedMs, some));
    if (this.cluster.isStopped || askedMs < this.usedMs) return;
    if (readings.length === 0 && this.isOnlyOneOfItsKind(isStarting)) this.stopGuarding();
    else this.use(askedMs, readings);
  }

  // ---- the other members ----

  private get others(): readonly PeerId[] {
    const { meta, self } = this.cluster;
    return without(meta.group.core.members.peers, [self]);
  }

  /** It is known to run JetStream without this feature. */
  private cannotAnswer(peer: PeerId): boolean {
    const { table } = this.cluster.peers;
    return table.get(peer)?.free !== undefined && !table.hasFeature(peer, 'clock_check');
  }

  /** At the start it waits for members that it has not heard of yet. */
  private isOnlyOneOfItsKind(isStarting: boolean): boolean {
    const { others } = this;
    const { table } = this.cluster.peers;
    const unable = others.filter((peer) => this.cannotAnswer(peer)).length;
    if (unable === 0 || others.some((peer) => table.hasFeature(peer, 'clock_check'))) return false;
    return unable === others.length || !isStarting;
  }

  private agreementOf(readings: readonly ClockReading[]): Agreement {
    const { size, peers } = this.cluster.meta.group.core.members;
    const unable = this.others.filter((peer) => this.cannotAnswer(peer)).length;
    const quorum = ((Math.max(size, peers.length) - unable) >> 1) + 1;
    return agreeOnTime([this.ownReading(), ...readings], quorum);
  }

  private ownReading(): ClockReading {
    const { self, host } = this.cluster;
    return {
      peer: self,
      wallMs: host.clock.wallOffsetMs,
      confirmedMs: this.isConfirmed ? host.clock.ownOffsetMs : undefined,
      isWrong: this.state === 'wrong',
    };
  }

  // ---- results ----

  /** A server that is down must not delay a result that is clear without it. */
  private useEarly(askedMs: number, readings: readonly ClockReading[]): void {
    if (this.cluster.isStopped || askedMs < this.usedMs) return;
    const agreement = this.agreementOf(readings);
    if (agreement.kind !== 'agreed' || (this.isConfirmed && !agreement.isMajority)) return;
    this.usedMs = askedMs;
    this.useAgreed(agreement.timeMs);
  }

  private use(askedMs: number, readings: readonly ClockReading[]): void {
    const agreement = this.agreementOf(readings);
    // A dispute does not end because an answer is missing.
    if (agreement.kind === 'unknown' || (this.state === 'disputed' && readings.length === 0)) {
      this.leadership.leaveTo([]);
      return;
    }
    this.usedMs = askedMs;
    if (agreement.kind === 'disputed') {
      this.useDisputed(agreement.earliestMs, agreement.latestMs, readings);
      this.leadership.leaveTo([]);
      return;
    }
    const { timeMs } = agreement;
    this.useAgreed(timeMs);
    const right = readings.filter(({ wallMs, isWrong }) => !isWrong && isSameTime(wallMs, timeMs));
    this.wrongPeers = readings.filter(({ isWrong }) => isWrong).map(({ peer }) => peer);
    this.leadership.leaveTo(this.state === 'wrong' ? right.map(({ peer }) => peer) : []);
  }

  private useAgreed(timeMs: number): void {
    const { wallOffsetMs } = this.cluster.host.clock;
    const aheadMs = wallOffsetMs - timeMs;
    const isRight = Math.abs(aheadMs) <= (this.state === 'wrong' ? rightAgainMs : clockToleranceMs);
    const offsetMs = isRight ? wallOffsetMs : timeMs;
    this.isConfirmed = true;
    this.setClock({ offsetMs, followsWall: isRight, leadMs: 0, doubtMs: 0 });
    if (isRight) this.enter('right', undefined);
    else this.enter('wrong', wrongText(aheadMs));
    this.allowStreams();
  }

  /** This server keeps its own time beside the later one, or the next check would find that both servers agree. */
  private useDisputed(
    earliestMs: number,
    latestMs: number,
    readings: readonly ClockReading[],
  ): void {
    const { clock } = this.cluster.host;
    const offsetMs = this.isConfirmed ? clock.ownOffsetMs : clock.wallOffsetMs;
    const isTooWide = latestMs - earliestMs > disputeMsMax;
    const doubtMs = isTooWide ? Number.POSITIVE_INFINITY : latestMs - earliestMs;
    this.setClock({ offsetMs, followsWall: false, leadMs: latestMs - offsetMs, doubtMs });
    const aheadOf = ({ confirmedMs, wallMs }: ClockReading): number =>
      offsetMs - (confirmedMs ?? wallMs);
    const other = readings.reduce((a, b) => (Math.abs(aheadOf(b)) > Math.abs(aheadOf(a)) ? b : a));
    const name = this.cluster.peers.table.nameOf(other.peer) || other.peer;
    this.enter('disputed', disputedText(aheadOf(other), name, isTooWide && !this.allowsStreams));
    if (!isTooWide) this.allowStreams();
  }

  private stopGuarding(): void {
    this.isConfirmed = false;
    this.setClock(undefined);
    this.enter('unguarded', undefined);
    this.leadership.leaveTo([]);
    this.allowStreams();
  }

  /** Streams with one replica work without any other server, so they do not wait for ever. */
  private onUnanswered(): void {
    const { clock } = this.cluster.host;
    const { wallOffsetMs: offsetMs, doubtMs } = clock;
    this.setClock({ offsetMs, followsWall: true, leadMs: 0, doubtMs });
    this.allowStreams();
  }

  private setClock(setting: ClockSetting | undefined): void {
    const { host, js } = this.cluster;
    if (!host.clock.set(setting)) return;
    for (const account of js.accounts.values())
      for (const stream of account.streams.values()) stream.onClockSet();
  }

  private enter(state: ClockState, error: string | undefined): void {
    const { logger } = this.cluster.js.host;
    const before = this.state;
    this.state = state;
    this.error = error;
    if (state === before) return;
    if (error !== undefined) logger.error(error);
    else if (state === 'right' && (before === 'wrong' || before === 'disputed'))
      logger.notice(rightAgainText);
  }

  private allowStreams(): void {
    if (this.allowsStreams) return;
    this.allowsStreams = true;
    // An answer is used in the middle of its delivery, where nothing may be published.
    this.cluster.js.host.scheduler.endOfTurn(() => this.cluster.assets.proceed());
  }
}
