/**
 * Finds out whether the whole store of this server was replaced by an older copy. Nothing inside the store can show that, so each
 * server tells the others how far its store has come (store-history.ts), and they remember it on their disks.
 *
 * After a start, a server first asks each peer what it remembers. Until the response has come, the votes between the two wait
 * (replication/driver/vote-gate.ts), and the peer is told nothing new. If the peer knows more than the store, all members that have
 * not caught up yet are in doubt. A position is announced only when it is durable, so a crash never looks like an older copy.
 *
 * The same file says up to when this server has created its consumers. That tells a consumer whose files are lost from a new one.
 */
import { Buffer } from 'node:buffer';
import { countOf, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { SmallFile } from '../../../store/small-file.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { createdNsOf } from '../group/asset-id.ts';
import type { Assignment } from '../group/assignment.ts';
import { holdersOf, isSameSet, without } from '../place/peer-sets.ts';
import {
  advanced,
  compare,
  decodeHistory,
  decodePosition,
  type Position,
  type StoreHistory,
  type Verdict,
  withLostRun,
  withNewRun,
} from './store-history.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'self'
  | 'system'
  | 'meta'
  | 'peers'
  | 'assets'
  | 'groups'
  | 'questions'
  | 'losses'
  | 'isStopped'
>;

interface Saved {
  readonly history: StoreHistory;
  /** What a peer has revealed, until all groups of the store have recorded their doubt. */
  readonly verdict: Verdict;
  /** What this server remembers of the others. */
  readonly peers: ReadonlyMap<PeerId, Position>;
  /** The durable consumers of this server with a creation time up to this one have had files here. */
  readonly consumersMs: number;
}

const blank: Saved = { history: [], verdict: 'same', peers: new Map(), consumersMs: 0 };

const file = new SmallFile<Saved>({
  name: 'progress.tnatsd',
  ifMissing: blank,
  ifDamaged: blank,
  decode: ({ history, verdict, peers, consumersMs }) => ({
    consumersMs: countOf(consumersMs),
    history: decodeHistory(history),
    verdict: verdict === 'older copy' || verdict === 'other store' ? verdict : 'same',
    peers: new Map(
      Object.entries(objectOf(peers)).flatMap(([peer, value]) => {
        const position = decodePosition(value);
        return position === undefined ? [] : [[peer, position] as const];
      }),
    ),
  }),
  encode: (saved) => ({ ...saved, peers: Object.fromEntries(saved.peers) }),
});

const subject = '$JSC.TNATSD.PROGRESS';
const everyMs = 1000;
/** A peer whose route has just come up may not have our subscription for the response yet. */
const askAgainMs = 50;
/** A disk that has refused the file is left alone for so many rounds. */
const pauseRounds = 30;

const createdMsOf = (assignment: Assignment): number =>
  Number(createdNsOf(assignment) / 1_000_000n);

export class StoreProgress implements ClusterPart {
  /** No version that records its progress has used this store before. */
  isFirstRun = false;
  private readonly cluster: ClusterView;
  private history: StoreHistory = [];
  private verdict: Verdict = 'same';
  private readonly remembered = new Map<PeerId, Position>();
  /** The newest position that is on disk. */
  private durable: Position | undefined;
  /** The peers that have said what they remember, with the last position that each has confirmed since. */
  private readonly compared = new Map<PeerId, Position | undefined>();
  private readonly asking = new Set<PeerId>();
  /** The store is empty, damaged or an older copy, so it cannot say which consumers this server has had. */
  private mayHaveForgotten = false;
  private consumersAtStartMs = 0;
  private consumersMs = 0;
  private newestConsumerMs = 0;
  private activity = 0;
  private isChanged = true;
  private isSaving = false;
  private pausedRounds = 0;
  private timer: Timer | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  /** Call it before any group is opened. Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { js, groups } = this.cluster;
    const { disk, random, systemAccount } = js.host;
    const saved = await file.read(disk, `${js.storeDir}/${systemAccount.name}`);
    this.isFirstRun = saved.history.length === 0;
    this.history = withNewRun(saved.history, random.bytes(9).toString('base64url'));
    this.verdict = saved.verdict;
    this.consumersAtStartMs = this.consumersMs = saved.consumersMs;
    for (const [peer, position] of saved.peers) this.remembered.set(peer, position);
    if (this.verdict !== 'same') groups.doubtAll();
  }

  /** Call it before the meta group starts. */
  start(): void {
    const { js, system, self, meta } = this.cluster;
    this.mayHaveForgotten = meta.group.core.isInDoubt;
    system.subscribe(`${subject}.${self}`, (_subject, reply, _header, request) =>
      this.respond(reply, request),
    );
    this.timer = js.host.timers.every(everyMs, () => this.tick());
    void this.save();
  }

  stop(): void {
    this.timer?.clear();
  }

  /** It may have forgotten what it was told. */
  onPeerArrived(): void {
    for (const peer of this.compared.keys()) this.compared.set(peer, undefined);
    this.askAll();
  }

  onAssetChange({ assignment }: LocalAsset): void {
    if (assignment.kind === 'consumer' && assignment.config.durable_name)
      this.newestConsumerMs = Math.max(this.newestConsumerMs, createdMsOf(assignment));
  }

  /** For a durable consumer that was assigned to this server before the start. */
  mayHaveHadFiles(consumer: Assignment): boolean {
    return this.mayHaveForgotten || createdMsOf(consumer) <= this.consumersAtStartMs;
  }

  /** Whether the votes between this server and the peer have to wait. If so, the peer is asked at once. */
  awaits(peer: PeerId): boolean {
    if (this.compared.has(peer) || !this.remembers(peer)) return false;
    void this.ask(peer);
    return true;
  }

  private remembers(peer: PeerId): boolean {
    const { self, peers } = this.cluster;
    return peer !== self && peers.table.hasFeature(peer, 'store_progress');
  }

  private get members(): PeerId[] {
    return without(this.cluster.meta.group.core.members.peers, [this.cluster.self]);
  }

  private tick(): void {
    const activity = this.countActivity();
    if (activity !== this.activity) {
      this.history = advanced(this.history);
      this.isChanged = true;
    }
    this.activity = activity;
    this.settleVerdict();
    this.noteConsumers();
    if (this.pausedRounds > 0) this.pausedRounds--;
    else if (this.isChanged) void this.save();
    this.askAll();
    this.cluster.groups.votes.release();
  }

  /** Consumers are created side by side, so the newest stands for the older ones only while none is under way. */
  private noteConsumers(): void {
    const { meta, assets } = this.cluster;
    if (this.newestConsumerMs <= this.consumersMs || !meta.hasCaughtUp || !assets.isIdle) return;
    this.consumersMs = this.newestConsumerMs;
    this.isChanged = true;
  }

  /** A number that changes when something is stored, so that an idle server writes nothing. */
  private countActivity(): number {
    const { js, groups } = this.cluster;
    let count = groups.writeCount;
    for (const account of js.accounts.values()) {
      for (const { replica, config, store } of account.streams.values()) {
        if (replica === undefined && config.storage === 'file')
          count += store.state().lastSequence % 2 ** 32;
      }
    }
    return count;
  }

  private async save(): Promise<void> {
    const { js, groups, meta } = this.cluster;
    if (this.isSaving || groups.error !== undefined) return;
    const { history, verdict, remembered: peers, members, consumersMs } = this;
    if (meta.hasCaughtUp)
      for (const peer of without([...peers.keys()], members)) peers.delete(peer);
    this.isChanged = false;
    this.isSaving = true;
    const folder = js.host.systemAccount.name;
    const isSaved = await file.commit(js.committer, folder, {
      history,
      verdict,
      peers,
      consumersMs,
    });
    this.isSaving = false;
    if (isSaved) {
      this.durable = history.at(-1);
      this.askAll();
    } else {
      this.isChanged = true;
      this.pausedRounds = pauseRounds;
    }
  }

  // ---- asking and telling ----

  private askAll(): void {
    for (const peer of this.members) {
      const isDue = !this.compared.has(peer) || this.compared.get(peer) !== this.announced;
      if (isDue && this.remembers(peer) && this.cluster.peers.table.isOnline(peer))
        void this.ask(peer);
    }
  }

  /** The peers keep their evidence until this server has acted on it. */
  private get announced(): Position | undefined {
    return this.verdict === 'same' ? this.durable : undefined;
  }

  private async ask(peer: PeerId): Promise<void> {
    const { questions, self, isStopped, groups } = this.cluster;
    const isFirst = !this.compared.has(peer);
    const position = isFirst ? undefined : this.announced;
    if (isStopped || this.asking.has(peer) || (!isFirst && position === undefined)) return;
    this.asking.add(peer);
    let response: { readonly remembered: Position | undefined } | undefined;
    const onResponse = (bytes: Buffer): boolean => {
      response = { remembered: decodePosition(parseObject(bytes.toString())?.position) };
      return true;
    };
    const request = Buffer.from(JSON.stringify({ from: self, position }));
    await questions.ask(
      `${subject}.${peer}`,
      request,
      everyMs,
      onResponse,
      isFirst ? askAgainMs : everyMs,
    );
    this.asking.delete(peer);
    if (response === undefined || this.cluster.isStopped) return;
    if (isFirst && response.remembered !== undefined) this.check(peer, response.remembered);
    this.compared.set(peer, position);
    if (isFirst) groups.votes.release();
  }

  private respond(reply: string, request: Buffer): void {
    const { from, position } = parseObject(request.toString()) ?? {};
    const [peer, reported] = [textOf(from), decodePosition(position)];
    if (!isValidLiteralSubject(reply)) return;
    if (reported !== undefined) {
      // Without a response it tells this again, when it has become a member.
      if (!this.members.includes(peer)) return;
      this.remembered.set(peer, reported);
      this.isChanged = true;
    }
    const response = JSON.stringify({ position: this.remembered.get(peer) });
    this.cluster.system.publish(reply, Buffer.from(response));
  }

  // ---- a store that has gone back ----

  private check(peer: PeerId, remembered: Position): void {
    const { js, groups, peers } = this.cluster;
    const verdict = compare(this.history, remembered);
    if (verdict === 'same') return;
    js.host.logger.warn(
      `JetStream has ${verdict === 'older copy' ? 'an older copy of the store' : 'another store than the one'} that ${peers.table.nameOf(peer)} remembers of this server. ` +
        'Until a group has caught up, it elects a leader only with a majority of the other servers, or with the votes of all servers',
    );
    this.mayHaveForgotten = true;
    this.history = withLostRun(this.history, remembered);
    if (this.verdict !== 'older copy') this.verdict = verdict;
    this.isChanged = true;
    groups.doubtAll();
  }

  /** Once all assigned groups are open, each has recorded its own doubt. Streams with one replica have nobody to catch up with. */
  private settleVerdict(): void {
    const { meta, assets, losses, self } = this.cluster;
    if (this.verdict === 'same' || !meta.hasCaughtUp || !assets.isIdle) return;
    for (const { assignment, wasThere } of this.verdict === 'older copy' ? assets.all() : []) {
      const { kind, group } = assignment;
      if (kind === 'stream' && wasThere && isSameSet(holdersOf(group), [self]))
        losses.add('older store', assignment);
    }
    this.verdict = 'same';
    this.isChanged = true;
  }
}
