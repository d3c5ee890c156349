/**
 * Streams of a server that ran alone become those of its cluster (`tnatsd store adopt`). The server offers each to the
 * meta leader, which assigns it there with one replica and the time of its files, so that they are known as its own.
 * An offer can be repeated, and is until the stream and all of its consumers are assigned. nats-server does not answer.
 */

import { Buffer } from 'node:buffer';
import { errorText } from '../../../base/error-text.ts';
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { decodeLeniently } from '../../../base/go-struct-decode.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { parseRfc3339, rfc3339 } from '../../../base/rfc3339.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import { checkStreamConfig } from '../../config/check-stream-config.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { apiError } from '../../errors/error-table.ts';
import { checkNewStreamLimits } from '../../local/account-limits.ts';
import type { Stream } from '../../local/stream.ts';
import { checkAmongStreams } from '../../local/stream-changes.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { createdNsOf } from '../group/asset-id.ts';
import type { Assignment, ConsumerAssignment, StreamAssignment } from '../group/assignment.ts';
import { accountOf, checkNames, isReplicated } from '../group/assignment.ts';
import type { StreamJson } from '../group/assignment-json.ts';
import {
  assignmentJson,
  consumerAssignmentOf,
  streamAssignmentOf,
  streamAssignmentShape,
} from '../group/assignment-json.ts';
import type { Assignments } from '../group/assignments.ts';
import { newGroupName, placeConsumer } from '../place/place-group.ts';
import { checkClusterOffloads } from './offload-checks.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'name' | 'self' | 'host' | 'system' | 'meta' | 'peers' | 'questions' | 'changes'
>;

const subject = '$JSC.TNATSD.ADOPT';
const timeoutMs = 5000;
const againAfterMs = 250;
/** Of one offer. */
const consumersMax = 64;

export function unassignedConsumers(assignments: Assignments, stream: Stream): Consumer[] {
  const { account, name, consumers } = stream;
  return [...consumers.assignable()].filter(
    (one) => assignments.consumer(account.name, name, one.name) === undefined,
  );
}

/** Resolves when what was offered is assigned. Rejects with the reason for which it is not. */
export async function offerStream(cluster: ClusterView, stream: Stream): Promise<void> {
  const { meta, questions, changes } = cluster;
  const account = stream.account.name;
  const consumers = unassignedConsumers(meta.applied, stream).slice(0, consumersMax);
  const offer = Buffer.from(goJson(offerOf(cluster, stream, consumers)));
  let error =
    'no meta leader has responded; nats-server and older versions of tnatsd do not adopt streams';
  const onResponse = (response: Buffer): boolean => {
    error = textOf(parseObject(response.toString())?.error);
    return true;
  };
  await questions.ask(subject, offer, timeoutMs, onResponse, againAfterMs);
  if (error !== '') throw new Error(error);
  const isAssigned = (): boolean => {
    const assignment = meta.applied.stream(account, stream.name);
    if (assignment === undefined || createdNsOf(assignment) !== stream.createdNs) return false;
    return consumers.every(({ name }) => meta.applied.consumer(account, stream.name, name));
  };
  await changes.until(isAssigned, timeoutMs);
  if (!isAssigned()) throw new Error('the meta leader did not assign the stream in time');
}

/** The assignments that it asks for. The leader names their groups. */
function offerOf(
  { self, name }: ClusterView,
  stream: Stream,
  consumers: readonly Consumer[],
): object {
  const { config } = stream;
  const client = { acc: stream.account.name };
  const group = { name: '', peers: [self], store: config.storage, cluster: name };
  const shared = { client, group, stream: stream.name };
  const assignments: Assignment[] = [
    {
      ...shared,
      kind: 'stream',
      created: rfc3339(stream.createdNs),
      config: { ...config, num_replicas: 1 },
      sync: '',
    },
    ...consumers.map(
      (one): Assignment => ({
        ...shared,
        kind: 'consumer',
        name: one.name,
        created: rfc3339(one.createdNs),
        // With 0 it gets replicas again when its stream does.
        config: { ...one.config, num_replicas: one.config.num_replicas === 1 ? 1 : 0 },
      }),
    ),
  ];
  const [ofStream, ...Consumers] = assignments.map(assignmentJson);
  return { ...ofStream, Consumers };
}

/** The meta leader's side. */
export class Adoptions implements ClusterPart {
  private readonly cluster: ClusterView;
  private sub: Subscription | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  onMetaLeader(leads: boolean): void {
    const { system } = this.cluster;
    if (this.sub !== undefined) system.unsubscribe(this.sub);
    this.sub = leads
      ? system.subscribe(
          subject,
          (_subject, reply, _header, offer) => void this.process(reply, Buffer.from(offer)),
        )
      : undefined;
  }

  private async process(reply: string, offer: Buffer): Promise<void> {
    const { system, host, meta } = this.cluster;
    let error = '';
    try {
      const json: StreamJson = decodeLeniently(offer, streamAssignmentShape);
      const stream = streamAssignmentOf(json);
      await host.lookUpAccount(accountOf(stream));
      if (!meta.leads) return;
      const adopted = this.adoptStream(stream);
      for (const one of json.Consumers ?? [])
        this.adoptConsumer(adopted, consumerAssignmentOf(one));
    } catch (cause) {
      error = errorText(cause);
    }
    if (isValidLiteralSubject(reply)) system.publish(reply, Buffer.from(JSON.stringify({ error })));
  }

  private adoptStream(offered: StreamAssignment): StreamAssignment {
    const { js, meta } = this.cluster;
    const { config, group } = offered;
    const account = js.account(accountOf(offered));
    if (account === undefined) throw apiError('JSNotEnabledForAccount');
    const known = meta.proposed.stream(account.name, offered.stream);
    if (known !== undefined) {
      const isOnServer = !isReplicated(known.group) && known.group.peers[0] === group.peers[0];
      if (isOnServer && createdNsOf(known) === createdNsOf(offered)) return known;
      throw new Error(
        'the cluster already has a different stream with this name. Delete that stream, or move the directory of this stream out of the store',
      );
    }
    const [peer = '', ...others] = group.peers;
    if (
      others.length > 0 ||
      config.num_replicas !== 1 ||
      !meta.group.core.members.peers.includes(peer)
    )
      throw new Error('its server is not a member of the meta group yet');
    checkStreamConfig(config, account.checkContext());
    checkClusterOffloads(this.cluster, undefined, config);
    checkAmongStreams(account, config);
    checkNewStreamLimits(account, config);
    const placed = {
      peers: [peer],
      store: config.storage,
      cluster: group.cluster,
      preferred: peer,
    };
    const newId = () => account.ids.next();
    return this.propose({
      ...offered,
      group: { ...placed, name: newGroupName({ newId }, 'stream', placed) },
      sync: `$JSC.SYNC.${nameHash(newId())}`,
      restore_state: undefined,
    });
  }

  private adoptConsumer(ofStream: StreamAssignment, offered: ConsumerAssignment): void {
    const { meta, peers } = this.cluster;
    const { client, stream } = ofStream;
    if (meta.proposed.consumer(accountOf(ofStream), stream, offered.name) !== undefined) return;
    this.propose({
      ...offered,
      client,
      stream,
      group: placeConsumer(peers.planner, ofStream, offered.config),
      state: undefined,
    });
  }

  private propose<A extends Assignment>(offered: A): A {
    const assignment = { ...offered, subject: undefined, reply: undefined };
    checkNames(assignment);
    if (assignment.unsupported !== undefined) throw new Error(assignment.unsupported);
    if (parseRfc3339(assignment.created) === undefined)
      throw new Error('the stream has no creation time');
    this.cluster.meta.propose({ op: 'assign', assignment });
    return assignment;
  }
}
