/**
 * Finds the streams that are assigned to this server by its own meta log, and that the meta leader does not know. That happens when
 * two clusters that have elected their own leaders meet. Raft need not notice it, because their logs can have the same terms at the
 * same indexes. So each server asks every new meta leader about its streams.
 */

import { countOf, listOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { idOf, isSameId } from './asset-id.ts';
import { accountOf, type StreamAssignment } from './assignment.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'system' | 'questions' | 'meta' | 'delays'>;

const subject = '$JSC.ASSIGNED';
const streamsPerRequest = 200;
const responseMs = 2000;
/** The pause before each try, in which this server can follow the leader. */
const pauseMs = 2000;
/** nats-server and tnatsd up to 0.8.0 never respond. */
const triesMax = 10;

export class UnknownStreams implements ClusterPart {
  private readonly cluster: ClusterView;
  /** Undefined if the present leader has not responded. */
  private reported: readonly StreamAssignment[] | undefined;
  private triesLeft = 0;
  private isAsking = false;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    cluster.system.subscribe(subject, (_subject, reply, _header, body) => {
      if (reply !== '' && cluster.meta.leads) cluster.system.publish(reply, this.respond(body));
    });
  }

  /** Without a response, a conflict of the logs counts against all streams of this server. */
  get all(): readonly StreamAssignment[] {
    const { applied, group, leads } = this.cluster.meta;
    if (leads) return [];
    if (this.reported === undefined) return group.core.conflict === undefined ? [] : this.own;
    return this.reported.filter((one) => applied.current(one) === one);
  }

  private get own(): StreamAssignment[] {
    const { meta, self } = this.cluster;
    return [...meta.applied.all()].flatMap((one) =>
      one.kind === 'stream' && one.group.peers.includes(self) ? [one] : [],
    );
  }

  onMetaChange(): void {
    this.reported = undefined;
    this.triesLeft = triesMax;
    if (!this.isAsking) void this.askUntilKnown();
  }

  private async askUntilKnown(): Promise<void> {
    const { delays, meta, js } = this.cluster;
    this.isAsking = true;
    while (this.triesLeft > 0 && (await delays.wait(pauseMs))) {
      const left = --this.triesLeft;
      const unknown = meta.leads || meta.group.core.leader === '' ? [] : await this.ask();
      if (unknown === undefined || left !== this.triesLeft) continue;
      this.reported = unknown;
      this.triesLeft = 0;
      for (const one of this.all) {
        js.host.logger.error(
          `JetStream stream '${accountOf(one)} > ${one.stream}' is unknown to the meta leader, which has another history than this server. Its data is kept`,
        );
      }
    }
    this.isAsking = false;
  }

  /** Resolves with undefined if there is no response, or if this server may only be behind. */
  private async ask(): Promise<StreamAssignment[] | undefined> {
    const { group } = this.cluster.meta;
    const { own } = this;
    const { applied } = group;
    const unknown: StreamAssignment[] = [];
    for (let from = 0; from < own.length; from += streamsPerRequest) {
      const some = own.slice(from, from + streamsPerRequest);
      const response = await this.request(some);
      if (response === undefined) return undefined;
      const found = response.places.flatMap((place) => some[place] ?? []);
      if (found.length === 0) continue;
      const isLevel = await group.changes.until(() => group.applied >= response.index, responseMs);
      if (!isLevel && group.core.conflict === undefined) return undefined;
      // A leader that was just replaced may not have the newest streams. It does not stay that way for two tries.
      if (response.index < applied && this.triesLeft > triesMax - 2) return undefined;
      unknown.push(...found);
    }
    return unknown;
  }

  private async request(some: readonly StreamAssignment[]): Promise<Response | undefined> {
    const streams = some.map((one) => [accountOf(one), one.stream, one.group.name, one.sync]);
    const body = Buffer.from(JSON.stringify({ streams }));
    let response: Response | undefined;
    await this.cluster.questions.ask(subject, body, responseMs, (bytes) => {
      const { index, places } = parseObject(bytes.toString()) ?? {};
      response = { index: countOf(index), places: listOf(places).map((one) => countOf(one)) };
      return true;
    });
    return response;
  }

  private respond(request: Buffer): Buffer {
    const { meta } = this.cluster;
    const streams = listOf(parseObject(request.toString())?.streams).slice(0, streamsPerRequest);
    const places = streams.flatMap((one, place) => {
      const [account = '', name = '', group = '', sync = ''] = listOf(one).map((it) => textOf(it));
      const known = meta.applied.stream(account, name);
      return known && isSameId(idOf(known), { createdNs: 0n, group, sync }) ? [] : [place];
    });
    return Buffer.from(JSON.stringify({ index: meta.group.applied, places } satisfies Response));
  }
}

interface Response {
  /** How far the leader has applied its log. */
  readonly index: number;
  /** The positions in the request of the streams that it does not know. */
  readonly places: readonly number[];
}
