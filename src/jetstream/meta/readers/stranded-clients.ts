/**
 * A watch gets no changes while its client's server cannot reach the source of them, and nothing in the protocol makes a client go
 * elsewhere. So the server closes the connections of such clients, and they reconnect to the next server that they know.
 *
 * A server that is cut off does that once, because the other servers may all be down. One that has only lost its link to the source
 * does it for as long as a neighbour says that it still has that link.
 */
import { textOf } from '../../../base/foreign-json.ts';
import { closeReasons } from '../../../connection/close-reason.ts';
import type { Connection } from '../../../connection/connection.ts';
import { connectionKinds } from '../../../connection/kinds.ts';
import type { PeerId } from '../../../raft/words.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';
import { cutOffError } from '../status/cut-off.ts';
import type { ReaderDirectory } from './reader-directory.ts';
import { inboxesOf, type ReaderEntry } from './reader-entry.ts';
import type { ReaderQuestions } from './reader-questions.ts';

type Reader = [StreamAssignment, ReaderEntry];
/** How long a source may take to respond to this server and to a neighbour, and how long the neighbour may take. */
const waitMs = { source: 5000, second: 1000, neighbour: 1500 } as const;

export class StrandedClients {
  private readonly cluster: ClusterContext;
  private readonly directory: ReaderDirectory;
  private readonly questions: ReaderQuestions;
  /** The sources that owe a response, and how often in a row a neighbour has reached them since. */
  private readonly silent = new Map<PeerId, { reached: number }>();
  private wasCutOff = false;

  constructor(cluster: ClusterContext, directory: ReaderDirectory, questions: ReaderQuestions) {
    this.cluster = cluster;
    this.directory = directory;
    this.questions = questions;
    questions.answers.set('reach', async (question) => {
      const peer = textOf(question.peer);
      const isKnown = cluster.peers.table.get(peer) !== undefined;
      return isKnown && (await questions.ask(peer, {}, waitMs.second)) ? { isReached: true } : {};
    });
  }

  look(isSlow: boolean): void {
    const { wasCutOff, cluster, silent } = this;
    this.wasCutOff = cutOffError(cluster) !== undefined;
    // A stream whose only replica is here goes on.
    const needsOthers = (stream: StreamAssignment): boolean =>
      !allowsStaleReads(stream.config) &&
      (stream.group.peers.length > 1 || cluster.assets.of(stream) === undefined);
    if (!wasCutOff && this.wasCutOff) this.sendAway('is cut off from its cluster', needsOthers);
    if (!isSlow) return;
    const sources = new Set(
      this.readers().flatMap(([stream, { host }]) => this.sourcesOf(stream, host)),
    );
    sources.delete(cluster.self);
    for (const peer of silent.keys()) if (!sources.has(peer)) silent.delete(peer);
    for (const peer of sources) void this.probe(peer);
  }

  private *readers(): Generator<Reader> {
    for (const [scope, entries] of this.directory.scopes) {
      const stream = this.directory.streamOf(scope);
      if (stream !== undefined) for (const entry of entries.values()) yield [stream, entry];
    }
  }

  /** The servers from which the reader's messages come to this one. */
  private sourcesOf(stream: StreamAssignment, host: PeerId): readonly PeerId[] {
    const { self, assets } = this.cluster;
    if (host !== self) return [host];
    const leader = assets.of(stream)?.stream.replica?.group.core.leader;
    return leader ? [leader] : stream.group.peers;
  }

  /** A neighbour must reach the source twice, so that a source which has just come back is not taken for a broken link. */
  private isLinkBroken(peer: PeerId): boolean {
    return (this.silent.get(peer)?.reached ?? 0) >= 2;
  }

  /** Whether this server's replica gets no changes, though other servers do. */
  missesChanges(stream: StreamAssignment): boolean {
    return this.sourcesOf(stream, this.cluster.self).some((peer) => this.isLinkBroken(peer));
  }

  private async probe(peer: PeerId): Promise<void> {
    const { silent, questions } = this;
    const { self, name, meta, peers } = this.cluster;
    const doubt = silent.get(peer);
    silent.set(peer, doubt ?? { reached: 0 });
    void questions.ask(peer, {}, waitMs.source).then((json) => json && silent.delete(peer));
    if (doubt === undefined) return;
    const asked = meta.group.core.members.peers
      .filter((one) => one !== self && one !== peer && peers.table.get(one)?.cluster === name)
      .map((one) => questions.ask(one, { kind: 'reach', peer }, waitMs.neighbour));
    const isReached = (await Promise.all(asked)).some((json) => json.includes('isReached'));
    doubt.reached = isReached ? doubt.reached + 1 : 0;
    if (!this.isLinkBroken(peer)) return;
    const problem = `cannot reach the server ${peers.table.get(peer)?.name}, though other servers can`;
    this.sendAway(problem, (stream, { host }) => this.sourcesOf(stream, host).includes(peer));
  }

  private sendAway(problem: string, isStranded: (...reader: Reader) => boolean): void {
    const { host } = this.cluster.js;
    const clients = new Set<Connection>();
    for (const [stream, entry] of this.readers().filter((reader) => isStranded(...reader))) {
      const sublist = host.account(accountOf(stream))?.sublist;
      for (const inbox of inboxesOf(entry.definition.config, entry.position.pulls))
        for (const { owner } of sublist?.matchString(inbox).plain.subs ?? [])
          if (canGoElsewhere(owner as Connection)) clients.add(owner as Connection);
    }
    if (clients.size === 0) return;
    host.logger.warn(
      `JetStream ${problem}, so it disconnects the clients whose watches get no changes here (${clients.size})`,
    );
    for (const client of clients) client.close(closeReasons.cutOff);
  }
}

function canGoElsewhere({ kind, transport }: Connection): boolean {
  return kind === connectionKinds.client && transport !== 'in-process' && transport !== 'mqtt';
}
