/** Infos of streams and consumers in a cluster, and how servers ask each other for them: `$JSC.SI` and `$JSC.CI`. */

import { Buffer } from 'node:buffer';
import { mapConcurrently } from '../../../base/concurrently.ts';
import { parseObject } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { rfc3339, zeroTimeText } from '../../../base/rfc3339.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import { collectState, statePage } from '../../backup/state-pages.ts';
import { streamConfigOf } from '../../config/decode-config.ts';
import { listedInfo } from '../../consumer/reported-info.ts';
import type { BackedUpConsumer } from '../../local/cluster-hooks.ts';
import { type StreamInfo, streamInfo, streamState } from '../../local/stream-info.ts';
import type { StreamContext } from '../../stream/stream-context.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { dispositionFor, suspicionMs } from '../disposition.ts';
import { type Assignment, accountOf } from '../group/assignment.ts';
import { holdersOf, without } from '../place/peer-sets.ts';
import { decodeStoreEnd, type StoreEnd, storeEndQuestion } from '../store-end.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'self'
  | 'system'
  | 'meta'
  | 'assets'
  | 'peers'
  | 'questions'
  | 'changes'
  | 'readers'
  | 'isStopped'
>;
type StreamView = Pick<StreamContext, 'account' | 'name'>;

const noPayload = Buffer.alloc(0);
/** For an info that confirms a request. Servers that do not know the question answer with any info. */
const inEffectQuestion = Buffer.from('{"in_effect":true}');
/** Its leader may not have listened yet. */
const askAgainMs = 1000;
/** For what was assigned a moment ago. */
const openingMs = 20;
/** Questions that wait for a leader. */
const waitingMax = 10_000;
const forBackup = { together: 64, timeoutMs: 4000 } as const;

function subjectOf(assignment: Assignment): string {
  const stream = `${accountOf(assignment)}.${assignment.stream}`;
  return wireSubject(
    assignment.kind === 'stream' ? `$JSC.SI.${stream}` : `$JSC.CI.${stream}.${assignment.name}`,
  );
}

export class AssetInfos {
  private readonly cluster: ClusterView;
  private waiting = 0;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  /** Adds what the assignments know: the group, consumers on other servers, and changes that are not complete. */
  complete({ account, name }: StreamView, info: StreamInfo): StreamInfo {
    const { meta, peers } = this.cluster;
    const assignment = meta.applied.stream(account.name, name);
    if (assignment === undefined) return info;
    const { placement, retention } = assignment.config;
    return {
      ...info,
      config: streamConfigOf({ ...info.config, placement, retention }),
      state: { ...info.state, consumer_count: this.consumerCount(account.name, name) },
      cluster: peers.clusterInfo(assignment),
    };
  }

  consumerCount(account: string, stream: string): number {
    const { meta, readers } = this.cluster;
    return meta.applied.consumerCount(account, stream) + readers.count(account, stream);
  }

  /** Of one that runs nowhere. */
  withoutState(assignment: Assignment): object {
    const { peers, js } = this.cluster;
    const { config, created } = assignment;
    const end = { cluster: peers.clusterInfo(assignment), ts: rfc3339(js.host.clock.nowNs()) };
    if (assignment.kind === 'stream') {
      const ends = { first_seq: 0, first_ts: zeroTimeText, last_seq: 0, last_ts: zeroTimeText };
      return {
        config,
        created,
        state: { messages: 0, bytes: 0, ...ends, consumer_count: 0 },
        ...end,
      };
    }
    const none = { consumer_seq: 0, stream_seq: 0 };
    return {
      stream_name: assignment.stream,
      name: assignment.name,
      created,
      config,
      delivered: none,
      ack_floor: none,
      num_ack_pending: 0,
      num_redelivered: 0,
      num_waiting: 0,
      num_pending: 0,
      ...end,
    };
  }

  /** The JSON that its leader answers; empty when none does, or it is deleted meanwhile. */
  ask(assignment: Assignment, timeoutMs: number, isNew = false): Promise<string> {
    return this.askWith(noPayload, assignment, timeoutMs, isNew);
  }

  /** The same, but an empty object for a consumer that is not in effect yet (consumer-in-effect.ts). */
  askToConfirm(assignment: Assignment, timeoutMs: number): Promise<string> {
    const question = assignment.kind === 'consumer' ? inEffectQuestion : noPayload;
    return this.askWith(question, assignment, timeoutMs, false);
  }

  private async askWith(
    question: Buffer,
    assignment: Assignment,
    timeoutMs: number,
    isNew: boolean,
  ): Promise<string> {
    const { questions, meta } = this.cluster;
    let json = '';
    const take = (response: Buffer): boolean => {
      json = response.toString('utf8');
      return true;
    };
    for (let leftMs = timeoutMs; leftMs > 0 && json === ''; leftMs -= askAgainMs) {
      if (meta.applied.current(assignment) === undefined) break;
      await questions.ask(
        subjectOf(assignment),
        question,
        Math.min(leftMs, askAgainMs),
        take,
        isNew ? openingMs : undefined,
      );
    }
    return json;
  }

  /** The end of the store of each of these members. One that does not respond is left out. */
  async storeEnds(stream: Assignment, peers: readonly string[]): Promise<Map<string, StoreEnd>> {
    const ends = new Map<string, StoreEnd>();
    await this.cluster.questions.ask(
      subjectOf(stream),
      storeEndQuestion,
      askAgainMs,
      (response) => {
        const end = decodeStoreEnd(response);
        if (peers.includes(end.peer)) ends.set(end.peer, end);
        return ends.size === peers.length;
      },
      openingMs,
    );
    return ends;
  }

  /** Whether another server that is to hold the stream's data runs it. */
  async runsElsewhere(stream: Assignment): Promise<boolean> {
    const others = without(holdersOf(stream.group), [this.cluster.self]);
    let isFound = false;
    await this.cluster.questions.ask(
      subjectOf(stream),
      storeEndQuestion,
      askAgainMs,
      (response) => {
        const { peer, lastSequence } = decodeStoreEnd(response);
        // Of an older nats-server only the leader answers, and does not name itself.
        isFound = peer === '' ? lastSequence > 0 : others.includes(peer);
        return isFound;
      },
    );
    return isFound;
  }

  /**
   * For a backup. The leader of each consumer is asked for its state (backup/state-pages.ts). Rejects when a durable one does not
   * respond. Others are left out then, because a watcher on a crashed server must not prevent the backup.
   */
  async consumersOf({ account, name: stream }: StreamView): Promise<BackedUpConsumer[]> {
    const { meta, assets } = this.cluster;
    const all = await mapConcurrently(
      [...meta.applied.consumers(account.name, stream)],
      forBackup.together,
      async (assignment) => {
        const { name, config } = assignment;
        const local = assets.of(assignment)?.consumer;
        if (local?.leads) return local;
        const state = await collectState(async (question) =>
          parseObject(await this.askWith(question, assignment, forBackup.timeoutMs, false)),
        );
        if (state === undefined && !config.durable_name && config.inactive_threshold) return [];
        if (state === undefined)
          throw new Error(
            `failed to get consumer state for '${stream} > ${name}': start the servers of that consumer, or delete it`,
          );
        return { name, config, encodeState: () => state };
      },
    );
    return all.flat();
  }

  /** Answers for whatever has its name on this server. */
  serve(named: Assignment): Subscription | undefined {
    const { system, assets, self } = this.cluster;
    if (!isValidLiteralSubject(subjectOf(named))) return undefined;
    return system.subscribe(subjectOf(named), (_subject, reply, _header, payload) => {
      if (!isValidLiteralSubject(reply)) return;
      const asked:
        | { state?: unknown; in_effect?: unknown; backup?: unknown; from?: unknown }
        | undefined = payload.length > 0 ? parseObject(payload.toString()) : undefined;
      const stream = assets.of(named)?.stream;
      if (asked?.state !== true)
        void this.respond(named, reply, {
          confirms: asked?.in_effect === true,
          backup: asked?.backup === true ? asked : undefined,
        });
      else if (stream !== undefined)
        this.send(reply, {
          peer: self,
          state: streamState(stream),
          tnatsd_not_whole: stream.offload?.whyNotWhole(),
          tnatsd_backups: stream.backups || undefined,
        });
    });
  }

  private async respond(
    named: Assignment,
    reply: string,
    { confirms, backup: page }: { confirms: boolean; backup: { from?: unknown } | undefined },
  ): Promise<void> {
    const { cluster } = this;
    const { assets, changes, meta } = cluster;
    const consumer = named.kind === 'consumer' ? named.name : undefined;
    const disposition = () =>
      dispositionFor(cluster, { account: accountOf(named), stream: named.stream, consumer });
    if (this.waiting >= waitingMax) return;
    this.waiting++;
    await changes.until(
      () => disposition() === 'none' || (disposition() === 'handle' && !assets.isChanging(named)),
      suspicionMs,
    );
    const isWithheld = confirms && !(await assets.isInEffect(named));
    this.waiting--;
    const assignment = meta.applied.current(named);
    if (
      assignment === undefined ||
      cluster.isStopped ||
      disposition() === 'none' ||
      disposition() === 'unsettled'
    )
      return;
    const asset = assets.of(assignment);
    const offline_reason = assets.offlineReasonOf(assignment);
    if (isWithheld) this.send(reply, {});
    else if (asset?.consumer !== undefined) {
      const backup = page && statePage(asset.consumer, page.from);
      this.send(reply, { ...listedInfo(asset.consumer), backup });
    } else if (asset !== undefined)
      this.send(reply, { ...streamInfo(asset.stream, asset.stream.config), domain: undefined });
    else if (offline_reason !== undefined)
      this.send(reply, { ...this.withoutState(assignment), offline_reason });
  }

  private send(reply: string, response: object): void {
    this.cluster.system.publish(reply, Buffer.from(goJson(response), 'utf8'));
  }
}
