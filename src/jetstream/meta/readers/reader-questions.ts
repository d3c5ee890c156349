/** Requests about readers that go to one server. They travel behind what the sender has announced. */
import { type Json, parseObject, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import type { ReaderChannel } from './reader-channel.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'system' | 'questions' | 'meta' | 'assets'>;
type Answer = (question: Json) => object | Promise<object>;

const subjectOf = (peer: PeerId): string => `$JSC.TNATSD.READERS.${peer}`;
/** How long a response waits for a server that hangs. */
const knownMs = 1000;

export class ReaderQuestions {
  /** By the kind of question. Any other gets an empty response. */
  readonly answers = new Map<string, Answer>();
  private readonly cluster: ClusterView;
  private readonly channel: ReaderChannel;

  constructor(cluster: ClusterView, channel: ReaderChannel) {
    this.cluster = cluster;
    this.channel = channel;
    cluster.system.subscribe(subjectOf(cluster.self), (_subject, reply, _header, payload) => {
      if (isValidLiteralSubject(reply)) void this.respond(reply, parseObject(payload.toString()));
    });
  }

  private async respond(reply: string, question: Json = {}): Promise<void> {
    const answer = this.answers.get(textOf(question.kind));
    const response = answer === undefined ? {} : await answer(question);
    this.channel.flush();
    this.cluster.system.publish(reply, Buffer.from(goJson(response)));
  }

  /** Resolves with the JSON of the response, or with an empty string. */
  async ask(peer: PeerId, question: Json, timeoutMs: number): Promise<string> {
    let json = '';
    this.channel.flush();
    const payload = Buffer.from(JSON.stringify(question));
    await this.cluster.questions.ask(subjectOf(peer), payload, timeoutMs, (response) => {
      json = response.toString();
      return true;
    });
    return json;
  }

  /** Resolves when these servers have what this one has announced so far. */
  async whenKnownTo(peers: readonly PeerId[]): Promise<void> {
    const { self } = this.cluster;
    const others = [...new Set(peers)].filter(
      (peer) => peer !== '' && peer !== self && this.channel.isReachable(peer),
    );
    this.channel.flush();
    await Promise.all(others.map((peer) => this.ask(peer, {}, knownMs)));
  }

  /**
   * The same for the servers that respond about names: the meta leader and the leader of the stream. Nothing is waited for if the
   * reader is private to a client of this server, because that client's next request travels behind the announcement.
   */
  whenKnown(stream: StreamAssignment, { isPrivate }: { isPrivate: boolean }): Promise<void> {
    const { meta, assets } = this.cluster;
    const leader = assets.of(stream)?.stream.replica?.group.core.leader ?? '';
    return this.whenKnownTo(isPrivate ? [] : [meta.group.core.leader, leader]);
  }
}
