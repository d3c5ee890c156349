/**
 * Moves readers. The leader of a stream continues its unhosted readers, and a server that cannot serve its readers much longer gives them up.
 * A host stops delivering before it announces its last position, so such a move repeats no message and leaves none out.
 */
import { mapConcurrently } from '../../../base/concurrently.ts';
import { errorText } from '../../../base/error-text.ts';
import { turnsOfAccount } from '../../../platform/work-turns.ts';
import type { Stream } from '../../local/stream.ts';
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';
import { targetPeers, without } from '../place/peer-sets.ts';
import { HostedReader, type HostParts } from './hosted-reader.ts';
import type { ReaderEntry } from './reader-entry.ts';
import type { ReaderQuestions } from './reader-questions.ts';

type ClusterView = Pick<
  ClusterContext,
  'self' | 'meta' | 'assets' | 'peers' | 'responses' | 'changes' | 'delays' | 'isStopped'
>;

const piece = 32;
const burst = 4 * piece;
const retryMs = 1000;

export class Takeovers {
  /** This server is about to stop. */
  isLeaving = false;
  /** There is still time for lists of keys to end before their readers move. */
  awaitsLists = true;
  private readonly cluster: ClusterView;
  private readonly parts: HostParts;
  private readonly questions: ReaderQuestions;
  private readonly working = new Set<Stream>();

  constructor(cluster: ClusterView, parts: HostParts, questions: ReaderQuestions) {
    this.cluster = cluster;
    this.parts = parts;
    this.questions = questions;
  }

  /** Does nothing unless this server leads the stream. Never rejects. */
  async takeOver(assignment: StreamAssignment, unhosted: readonly ReaderEntry[]): Promise<void> {
    const stream = this.cluster.assets.of(assignment)?.stream;
    if (stream?.leads !== true || this.working.has(stream)) return;
    this.working.add(stream);
    try {
      // A leader that is cut off finds all other hosts gone.
      if (!(await confirmLead(stream))) return;
      for (
        let at = 0;
        at < unhosted.length && stream.leads && !this.cluster.isStopped;
        at += piece
      ) {
        if (at > 0) await turnsOfAccount(stream.account).next();
        if (at > 0 && at % burst === 0) await this.awaitOthers(unhosted[at]!);
        await this.takeOverSome(assignment, stream, unhosted.slice(at, at + piece));
      }
    } finally {
      this.working.delete(stream);
    }
  }

  /** Each reader costs the other servers some work too. If that piled up, commits and requests would wait behind it. */
  private awaitOthers({ host }: ReaderEntry): Promise<void> {
    return this.questions.whenKnownTo(without(this.cluster.meta.group.core.members.peers, [host]));
  }

  private async takeOverSome(
    assignment: StreamAssignment,
    stream: Stream,
    entries: readonly ReaderEntry[],
  ): Promise<void> {
    const { directory, hosted } = this.parts;
    const isUnhosted = directory.unhostedTest();
    const unhosted = entries.filter(
      (one) => directory.get(one.definition) === one && isUnhosted(one),
    );
    let failure: unknown;
    const opened = await mapConcurrently(unhosted, piece, async (former) => {
      const own = hosted.get(former);
      own?.takeBack();
      if (own !== undefined) return undefined;
      return HostedReader.open(this.parts, stream, former.definition, { former }).catch(
        (error: unknown) => void (failure = error),
      );
    });
    const readers = opened.filter((reader) => reader !== undefined);
    const formerHosts = unhosted.filter(({ position }) => position.phase === 'held');
    if (readers.length > 0) void this.resume(assignment, readers, formerHosts);
    if (failure === undefined || stream.closed) return;
    stream.account.js.warnOfLimits(
      `JetStream stream ${stream.label} cannot continue a consumer of another server, and will try again: ${errorText(failure)}`,
    );
    await this.cluster.delays.wait(retryMs);
  }

  private async resume(
    assignment: StreamAssignment,
    readers: readonly HostedReader[],
    held: readonly ReaderEntry[],
  ): Promise<void> {
    const hosts = held.map(({ host }) => host);
    await Promise.all([this.questions.whenKnownTo(hosts), this.roundTrip(assignment)]);
    for (const reader of readers) reader.resume();
    this.cluster.changes.notify();
  }

  private roundTrip(stream: StreamAssignment): Promise<void> {
    return this.cluster.responses.whenAnnounced({ client: { acc: accountOf(stream) } });
  }

  /** Whether this server's readers of the stream are better off with its leader. */
  mustGiveUp(assignment: StreamAssignment): boolean {
    const { self, assets, peers } = this.cluster;
    const replica = assets.of(assignment)?.stream.replica;
    if (replica === undefined) return false;
    const { leader } = replica.group.core;
    if (leader === '' || leader === self || peers.table.isLeaving(leader)) return false;
    const isUnfit =
      this.isLeaving ||
      peers.table.isLeaving(self) ||
      !targetPeers(assignment.group).includes(self) ||
      this.lags(assignment);
    return isUnfit && this.parts.directory.channel.isReachable(leader);
  }

  private lags(assignment: StreamAssignment): boolean {
    const { self, assets, peers } = this.cluster;
    const replica = assets.of(assignment)?.stream.replica;
    return replica?.rights.leads !== true || replica.isTooStale || peers.table.isBehind(self);
  }

  async giveUp(assignment: StreamAssignment, all: readonly HostedReader[]): Promise<void> {
    const mayWait = this.awaitsLists && !this.lags(assignment);
    const readers = mayWait ? all.filter((reader) => !reader.isListing) : all;
    if (readers.length === 0) return;
    for (const reader of readers) reader.halt();
    // The successor's first deliveries must not overtake the last ones of this server.
    await this.roundTrip(assignment);
    for (const reader of readers) reader.giveUp();
  }
}
