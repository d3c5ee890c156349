/** What servers tell the meta leader: that they could not follow an assignment, and consumers that are unused or restored. */

import { Buffer } from 'node:buffer';
import { errorText } from '../../../base/error-text.ts';
import { parseObject } from '../../../base/foreign-json.ts';
import { goJson, type JsonText } from '../../../base/go-json.ts';
import { decodeLeniently, field, goTime } from '../../../base/go-struct-decode.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { decodeS2Stream, encodeS2Stream } from '../../../codec/s2-stream.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { typePrefix } from '../../api/dispatch.ts';
import { isAssetName } from '../../config/asset-names.ts';
import { type ApiError, decodeApiError } from '../../errors/api-error.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { type AssignedGroup, type Assignment, accountOf, labelOf } from '../group/assignment.ts';
import { decodeConsumerConfig, rawJson } from '../group/assignment-json.ts';
import { metaJsonBytesMax } from '../group/meta-codec.ts';
import { placeConsumer } from '../place/place-group.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'meta' | 'peers' | 'responses'>;

const subjects = {
  stream: '$SYS.JSC.STREAM.ASSIGNMENT.RESULT',
  consumer: '$SYS.JSC.CONSUMER.ASSIGNMENT.RESULT',
  create: '$SYS.JSC.CONSUMER.ASSIGNMENT.CREATE',
  delete: '$SYS.JSC.CONSUMER.ASSIGNMENT.DELETE',
} as const;

/** The first byte of a request that is compressed. */
const compressed = 1;
/** What fails later is not removed for it. */
const youngNs = 5_000_000_000n;

const shape = {
  name: 'assignmentRequest',
  fields: [
    ...['account', 'stream', 'consumer'].map((key) => field(key, 'string')),
    ...['config', 'state', 'create_response', 'restore_response', 'response'].map((key) =>
      field(key, rawJson),
    ),
    field('created', goTime),
    field('is_update', 'bool'),
  ],
};

interface MemberRequest
  extends Partial<
    Record<'config' | 'state' | 'create_response' | 'restore_response' | 'response', JsonText>
  > {
  readonly account: string;
  readonly stream: string;
  readonly consumer: string;
  readonly created: string;
  readonly is_update?: boolean;
}

function namesOf(assignment: Assignment): object {
  const consumer = assignment.kind === 'consumer' ? assignment.name : undefined;
  return { account: accountOf(assignment), stream: assignment.stream, consumer };
}

const jsonOf = (value: object): Buffer => Buffer.from(goJson(value), 'utf8');

export function reportFailure(
  { system }: ClusterView,
  assignment: Assignment,
  what: 'create' | 'update' | 'restore',
  error: ApiError,
): void {
  const { kind } = assignment;
  const type = what === 'restore' ? 'restore_response' : 'create_response';
  const response = { type: `${typePrefix}${kind}_${type}`, error: error.body() };
  const result =
    kind === 'consumer'
      ? { response }
      : { [type]: response, is_update: what === 'update' || undefined };
  system.publish(subjects[kind], jsonOf({ ...namesOf(assignment), ...result }));
}

export function reportUnused({ system }: ClusterView, consumer: Assignment): void {
  system.publish(subjects.delete, jsonOf({ ...namesOf(consumer), created: consumer.created }));
}

/** `consumer`: its `consumer`, `created`, `config` and `state`. */
export function reportRestored(
  { system }: ClusterView,
  stream: Assignment,
  consumer: object,
): void {
  const packed = encodeS2Stream(jsonOf({ ...namesOf(stream), ...consumer }));
  system.publish(subjects.create, Buffer.concat([Buffer.of(compressed), packed]));
}

export class MemberRequests implements ClusterPart {
  private readonly cluster: ClusterView;
  private subs: Subscription[] = [];
  /** Every member reports; the client hears the first. */
  private readonly responded = new WeakSet<Assignment>();
  /** Members that could not make a stream. */
  private readonly failures = new WeakMap<AssignedGroup, number>();

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  onMetaLeader(leads: boolean): void {
    for (const sub of this.subs.splice(0)) this.cluster.system.unsubscribe(sub);
    if (!leads) return;
    this.subs = [
      this.listen(subjects.stream, (reported) => this.processStreamResult(reported)),
      this.listen(subjects.consumer, (reported) => this.processConsumerResult(reported)),
      this.listen(subjects.create, (reported) => this.processRestored(reported)),
      this.listen(subjects.delete, (reported) => this.processUnused(reported)),
    ];
  }

  private listen(subject: string, process: (reported: MemberRequest) => void): Subscription {
    const { system, js } = this.cluster;
    return system.subscribe(subject, (_subject, _reply, _header, bytes) => {
      try {
        const json =
          bytes[0] === compressed ? decodeS2Stream(bytes.subarray(1), metaJsonBytesMax) : bytes;
        process({
          account: '',
          stream: '',
          consumer: '',
          created: '',
          ...decodeLeniently(json, shape),
        });
      } catch (error) {
        js.warnOfLimits(
          `JetStream cluster could not process a request on "${subject}": ${errorText(error)}`,
        );
      }
    });
  }

  private processStreamResult(reported: MemberRequest): void {
    const { meta, js } = this.cluster;
    const assignment = meta.proposed.stream(reported.account, reported.stream);
    const response = reported.create_response ?? reported.restore_response;
    if (assignment === undefined || response === undefined) return;
    const isRestore = reported.restore_response !== undefined;
    if (!isRestore && !reported.is_update && this.outlivesFailure(assignment.group)) return;
    this.passOn(assignment, `stream_${isRestore ? 'restore' : 'create'}_response`, response);
    const ageNs = js.host.clock.nowNs() - (parseRfc3339(assignment.created) ?? 0n);
    const isUnborn = isRestore
      ? assignment.restore_state !== undefined
      : !reported.is_update && ageNs < youngNs && assignment.group.desired === undefined;
    if (!isUnborn) return;
    js.host.logger.warn(
      `Stream assignment for '${labelOf(assignment)}' rejected by assigned member`,
    );
    meta.propose({ op: 'remove', assignment: { ...assignment, reply: undefined } });
  }

  /** While a quorum may have the stream it may have acknowledged messages, too: it stays, and its leader answers. */
  private outlivesFailure(group: AssignedGroup): boolean {
    const failed = (this.failures.get(group) ?? 0) + 1;
    this.failures.set(group, failed);
    return failed * 2 < group.peers.length;
  }

  private processConsumerResult({ account, stream, consumer, response }: MemberRequest): void {
    const assignment = this.cluster.meta.proposed.consumer(account, stream, consumer);
    if (assignment && response) this.passOn(assignment, 'consumer_create_response', response);
  }

  private passOn(assignment: Assignment, type: string, response: JsonText): void {
    if (this.responded.has(assignment)) return;
    this.responded.add(assignment);
    const error = decodeApiError(parseObject(response.text)?.error);
    if (error !== undefined) this.cluster.responses.send(assignment, type, { error });
  }

  private processUnused({ account, stream, consumer, created }: MemberRequest): void {
    const { meta } = this.cluster;
    const known = meta.proposed.consumer(account, stream, consumer);
    if (known === undefined || parseRfc3339(known.created) !== parseRfc3339(created)) return;
    meta.propose({ op: 'remove', assignment: { ...known, subject: undefined, reply: undefined } });
  }

  private processRestored(reported: MemberRequest): void {
    const { meta, peers } = this.cluster;
    const { account, stream, consumer: name, created, state } = reported;
    const ofStream = meta.proposed.stream(account, stream);
    if (ofStream === undefined || meta.proposed.consumer(account, stream, name) !== undefined)
      return;
    const { config, unsupported } = decodeConsumerConfig(reported.config);
    if (!isAssetName(name) || !created || reported.config === undefined)
      throw new Error('the request does not describe a valid consumer');
    if (unsupported !== undefined) throw new Error(unsupported);
    const group = placeConsumer(peers.planner, ofStream, config);
    const { client } = ofStream;
    meta.propose({
      op: 'assign',
      assignment: { kind: 'consumer', client, stream, name, created, config, group, state },
    });
  }
}
