/**
 * Finds the streams that are assigned to this server by its own meta log, and that the meta leader does not know. That happens when
 * two clusters that have elected their own leaders meet. Raft need not notice it, because their logs can have the same terms at the
 * same indexes. So each server asks every new meta leader about its streams.
 *
 * It also compares a digest of all streams, because a server that runs none of them would still lose the leader's if it were elected.
 * A server that differs is unhealthy, and keeps asking. Nothing is removed, because the next leader may have its history.
 */

import { countOf, listOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { idOf, isSameId } from './asset-id.ts';
import { accountOf, type StreamAssignment } from './assignment.ts';
import { Namesakes } from './namesakes.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'questions' | 'meta' | 'delays' | 'assets'
>;

const subject = '$JSC.ASSIGNED';
const streamsPerRequest = 200;
const responseMs = 2000;
/** The pause before each try, in which this server can follow the leader. */
const pauseMs = 2000;
/** nats-server and tnatsd up to 0.8.0 never respond. */
const triesMax = 10;
/** Digests also differ while a change is on its way, but not in the same way for so many tries. */
const mismatchesMin = 3;

export class UnknownStreams implements ClusterPart {
  private readonly cluster: ClusterView;
  /** Undefined if the present leader has not responded. */
  private reported: readonly StreamAssignment[] | undefined;
  private mismatch = { digests: '', count: 0 };
  private readonly namesakes: Namesakes;
  private triesLeft = 0;
  private isAsking = false;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    this.namesakes = new Namesakes(cluster.assets);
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

  get hasOtherHistory(): boolean {
    return this.mismatch.count >= mismatchesMin || this.all.length > 0;
  }

  private get digest(): string {
    const names: string[] = [];
    for (const one of this.cluster.meta.applied.all())
      if (one.kind === 'stream') names.push(`${accountOf(one)} ${one.stream} ${one.group.name}`);
    return nameHash(names.sort().join('\n'));
  }

  private get own(): StreamAssignment[] {
    const { meta, self } = this.cluster;
    return [...meta.applied.all()].flatMap((one) =>
      one.kind === 'stream' && one.group.peers.includes(self) ? [one] : [],
    );
  }

  onMetaChange(): void {
    this.reported = undefined;
    this.mismatch = { digests: '', count: 0 };
    this.triesLeft = triesMax;
    if (!this.isAsking) void this.askUntilKnown();
  }

  private async askUntilKnown(): Promise<void> {
    const { delays, meta } = this.cluster;
    this.isAsking = true;
    while (this.triesLeft > 0 && (await delays.wait(pauseMs))) {
      const left = --this.triesLeft;
      if (meta.group.core.leader === '') continue;
      const result = meta.leads ? { unknown: [], taken: [], digests: '' } : await this.ask();
      if (result !== undefined && left === this.triesLeft) this.onResult(result);
    }
    this.isAsking = false;
  }

  private onResult({ unknown, taken, digests }: Comparison): void {
    const logged = new Set(this.reported);
    const before = digests === this.mismatch.digests ? this.mismatch.count : 0;
    this.reported = unknown;
    this.mismatch = { digests, count: digests === '' ? 0 : before + 1 };
    this.triesLeft = digests === '' && unknown.length === 0 ? 0 : triesMax - 2;
    const all = new Set(this.all);
    this.namesakes.withhold(taken.filter((one) => all.has(one)));
    for (const one of all) {
      if (logged.has(one)) continue;
      this.cluster.js.host.logger.error(
        `JetStream stream '${accountOf(one)} > ${one.stream}' is unknown to the meta leader, which has another history than this server. Its data is kept`,
      );
    }
  }

  /** Resolves with undefined if there is no response, or if this server may only be behind. */
  private async ask(): Promise<Comparison | undefined> {
    const { group } = this.cluster.meta;
    const { own } = this;
    const { applied } = group;
    const unknown: StreamAssignment[] = [];
    const taken: StreamAssignment[] = [];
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
      taken.push(...response.taken.flatMap((place) => some[place] ?? []));
    }
    const whole = await this.request([]);
    if (whole === undefined) return undefined;
    const { digest } = this;
    if (whole.digest === digest) return { unknown, taken, digests: '' };
    if (group.applied < whole.index && unknown.length === 0) return undefined;
    return { unknown, taken, digests: `${digest} ${whole.digest}` };
  }

  private async request(some: readonly StreamAssignment[]): Promise<Response | undefined> {
    const streams = some.map((one) => [accountOf(one), one.stream, one.group.name, one.sync]);
    const body = Buffer.from(JSON.stringify({ streams }));
    let response: Response | undefined;
    await this.cluster.questions.ask(subject, body, responseMs, (bytes) => {
      const { index, places, taken, digest } = parseObject(bytes.toString()) ?? {};
      response = {
        index: countOf(index),
        places: listOf(places).map((one) => countOf(one)),
        taken: listOf(taken).map((one) => countOf(one)),
        digest: textOf(digest),
      };
      return true;
    });
    return response;
  }

  private respond(request: Buffer): Buffer {
    const { meta } = this.cluster;
    const streams = listOf(parseObject(request.toString())?.streams).slice(0, streamsPerRequest);
    const taken: number[] = [];
    const places = streams.flatMap((one, place) => {
      const [account = '', name = '', group = '', sync = ''] = listOf(one).map((it) => textOf(it));
      const known = meta.applied.stream(account, name);
      if (known && isSameId(idOf(known), { createdNs: 0n, group, sync })) return [];
      if (known) taken.push(place);
      return [place];
    });
    const digest = streams.length === 0 ? this.digest : '';
    const response: Response = { index: meta.group.applied, places, taken, digest };
    return Buffer.from(JSON.stringify(response));
  }
}

interface Comparison {
  readonly unknown: readonly StreamAssignment[];
  /** Those of `unknown` whose names the leader has given to other streams. */
  readonly taken: readonly StreamAssignment[];
  /** Both digests if they differ, and otherwise empty. */
  readonly digests: string;
}

interface Response {
  /** How far the leader has applied its log. */
  readonly index: number;
  /** The positions in the request of the streams that it does not know. */
  readonly places: readonly number[];
  /** Those of `places` whose names it has given to other streams. */
  readonly taken: readonly number[];
  /** Of all its streams, if the request names none. */
  readonly digest: string;
}
