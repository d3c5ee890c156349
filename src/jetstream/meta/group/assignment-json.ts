/**
 * Assignments in JSON, as nats-server writes them. A configuration is written as it came, so that a server which does
 * not understand all of it passes it on unharmed.
 */

import { Buffer } from 'node:buffer';
import { parseObject } from '../../../base/foreign-json.ts';
import { JsonText } from '../../../base/go-json.ts';
import { GoDecodeError } from '../../../base/go-json-decode.ts';
import {
  decodeLeniently,
  decodeStrictly,
  field,
  type GoShape,
  type GoStructValue,
  type GoType,
  pointerTo,
} from '../../../base/go-struct-decode.ts';
import { keptText } from '../../../base/kept-bytes.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import { zeroTimeText } from '../../../base/rfc3339.ts';
import { apiLevel } from '../../../base/version.ts';
import { type ClientInfo, checkedClientInfo } from '../../../connection/client-info.ts';
import { isPeerId } from '../../../raft/words.ts';
import { supportsRequiredLevel } from '../../config/asset-metadata.ts';
import { consumerConfigShape, streamConfigShape } from '../../config/config-shapes.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { consumerConfigOf, streamConfigOf } from '../../config/decode-config.ts';
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  DesiredGroup,
  StreamAssignment,
} from './assignment.ts';

const textOf = (latin1: string): string => Buffer.from(latin1, 'latin1').toString('utf8');
/** A field that is decoded to JsonText. */
export const rawJson = {
  custom: (raw: string) => (raw === 'null' ? undefined : new JsonText(textOf(raw))),
};
const clientType = {
  custom: (raw: string): unknown => checkedClientInfo(parseObject(textOf(raw)) ?? {}),
};
const peerIdType = {
  custom(raw: string): unknown {
    const id: unknown = JSON.parse(raw);
    if (!isPeerId(id)) throw new Error('a group names a peer with an invalid id');
    return id;
  },
};

const fieldsOf = (type: GoType, ...keys: string[]) => keys.map((key) => field(key, type));

const originType = pointerTo(
  'groupOrigin',
  field('peers', { list: peerIdType }),
  ...fieldsOf('string', 'cluster', 'retention'),
  field('replicas', 'int32'),
  streamConfigShape.fields.find(({ key }) => key === 'placement')!,
);

const desiredType = pointerTo(
  'desiredGroup',
  ...fieldsOf('string', 'created', 'id', 'cluster', 'preferred'),
  ...fieldsOf({ list: peerIdType }, 'peers', 'removed', 'members'),
  ...fieldsOf('bool', 'scale_down', 'move', 'cancel_move', 'tnatsd_spares'),
  field('term', 'int'),
  field('origin', originType),
  ...fieldsOf(peerIdType, 'tnatsd_to', 'tnatsd_from'),
);

const groupType = pointerTo(
  'raftGroup',
  ...fieldsOf('string', 'name', 'store', 'cluster', 'preferred'),
  ...fieldsOf({ list: peerIdType }, 'peers', 'excluded'),
  field('scale_up', 'bool'),
  field('desired', desiredType),
);

const sharedFields = [
  field('client', clientType),
  field('group', groupType),
  ...fieldsOf('string', 'created', 'subject', 'reply'),
];

export const consumerAssignmentShape: GoShape = {
  name: 'consumerAssignment',
  fields: [
    ...sharedFields,
    field('name', 'string'),
    field('stream', 'string'),
    field('consumer', rawJson),
    field('state', rawJson),
  ],
};

export const streamAssignmentShape: GoShape = {
  name: 'streamAssignment',
  fields: [
    ...sharedFields,
    field('stream', rawJson),
    field('sync', 'string'),
    field('restore_state', rawJson),
    field('tnatsd_restoring', peerIdType),
    field('tnatsd_creating', 'bool'),
    field('Consumers', { list: { struct: consumerAssignmentShape } }),
  ],
};

interface SharedJson {
  readonly client?: ClientInfo;
  readonly created?: string;
  readonly group?: Partial<AssignedGroup>;
  readonly subject?: string;
  readonly reply?: string;
}

export interface ConsumerJson extends SharedJson {
  readonly name?: string;
  readonly stream?: string;
  readonly consumer?: JsonText;
  readonly state?: JsonText;
}

export interface StreamJson extends SharedJson {
  readonly stream?: JsonText;
  readonly sync?: string;
  readonly restore_state?: JsonText;
  readonly tnatsd_restoring?: string;
  readonly tnatsd_creating?: boolean;
  /** In snapshots. */
  readonly Consumers?: readonly ConsumerJson[];
}

/** By the configuration that was decoded from it. */
const originals = new WeakMap<object, JsonText>();

export function streamAssignmentOf(json: StreamJson): StreamAssignment {
  const { sync = '', restore_state, tnatsd_restoring, tnatsd_creating } = json;
  const decoded = decodeConfig(json.stream, streamConfigShape, streamConfigOf);
  return {
    kind: 'stream',
    ...sharedOf(json),
    ...decoded,
    stream: decoded.config.name,
    sync,
    restore_state,
    tnatsd_restoring,
    tnatsd_creating: omitEmpty(tnatsd_creating),
  };
}

export function consumerAssignmentOf(json: ConsumerJson): ConsumerAssignment {
  const { name = '', stream = '', state } = json;
  return {
    kind: 'consumer',
    ...sharedOf(json),
    ...decodeConsumerConfig(json.consumer),
    stream: keptText(stream),
    name: keptText(name),
    state,
  };
}

function sharedOf({ client = {}, created = zeroTimeText, group = {}, subject, reply }: SharedJson) {
  return {
    client,
    created: keptText(created),
    group: orderedGroup(group),
    subject: keptText(subject),
    reply: keptText(reply),
  };
}

interface Decoded<Config> {
  readonly config: Config;
  readonly unsupported: string | undefined;
}

export function decodeConsumerConfig(json: JsonText | undefined): Decoded<ConsumerConfig> {
  return decodeConfig(json, consumerConfigShape, consumerConfigOf);
}

function decodeConfig<Config extends Assignment['config']>(
  json: JsonText | undefined,
  shape: GoShape,
  configOf: (value: GoStructValue) => Config,
): Decoded<Config> {
  const bytes = Buffer.from(json?.text ?? '{}', 'utf8');
  let config: Config;
  let unsupported: string | undefined;
  try {
    config = configOf(decodeStrictly(bytes, shape));
  } catch (error) {
    if (!(error instanceof GoDecodeError)) throw error;
    config = configOf(decodeKnownFields(bytes, shape));
    unsupported = `unsupported - config error: ${error.message.replace(/^json: /, '')}`;
  }
  if (!supportsRequiredLevel(config)) {
    const level = config.metadata?.get('_nats.req.level');
    unsupported ??= `unsupported - required API level: ${level}, current API level: ${apiLevel}`;
  }
  if (json !== undefined) originals.set(config, json);
  return { config, unsupported };
}

/** One by one: a newer server may know more values of a field, too. */
function decodeKnownFields(bytes: Buffer, { name, fields }: GoShape): GoStructValue {
  const value: GoStructValue = {};
  for (const one of fields) {
    try {
      Object.assign(value, decodeLeniently(bytes, { name, fields: [one] }));
    } catch (error) {
      if (!(error instanceof GoDecodeError)) throw error;
    }
  }
  return value;
}

/** For goJson. */
export function assignmentJson(assignment: Assignment): object {
  const head = {
    client: { ...assignment.client, jwt: undefined, issuer_key: undefined },
    created: assignment.created,
  };
  const asked = { subject: omitEmpty(assignment.subject), reply: omitEmpty(assignment.reply) };
  const group = orderedGroup(assignment.group);
  const original = originals.get(assignment.config);
  if (assignment.kind === 'stream') {
    const { config, sync, restore_state, tnatsd_restoring, tnatsd_creating } = assignment;
    return {
      ...head,
      stream: original ?? streamConfigOf(config),
      group,
      sync,
      ...asked,
      restore_state,
      tnatsd_restoring,
      tnatsd_creating,
    };
  }
  const { name, stream, config, state } = assignment;
  return {
    ...head,
    name,
    stream,
    consumer: original ?? consumerConfigOf(config),
    group,
    ...asked,
    state,
  };
}

function orderedGroup(group: Partial<AssignedGroup>): AssignedGroup {
  return {
    name: keptText(group.name ?? ''),
    peers: group.peers?.slice() ?? [],
    store: group.store ?? 'file',
    cluster: omitEmpty(group.cluster),
    preferred: omitEmpty(group.preferred),
    scale_up: omitEmpty(group.scale_up),
    excluded: omitEmpty(group.excluded),
    desired: group.desired ? orderedDesired(group.desired) : undefined,
  };
}

function orderedDesired(desired: DesiredGroup): DesiredGroup {
  const { created, id, origin } = desired;
  return {
    created,
    id,
    term: omitEmpty(desired.term),
    peers: desired.peers ?? [],
    cluster: omitEmpty(desired.cluster),
    preferred: omitEmpty(desired.preferred),
    scale_down: omitEmpty(desired.scale_down),
    move: omitEmpty(desired.move),
    cancel_move: omitEmpty(desired.cancel_move),
    removed: omitEmpty(desired.removed),
    members: omitEmpty(desired.members),
    origin: origin && {
      peers: origin.peers ?? [],
      cluster: omitEmpty(origin.cluster),
      replicas: origin.replicas,
      placement: origin.placement,
      retention: origin.retention,
    },
    tnatsd_to: desired.tnatsd_to,
    tnatsd_from: desired.tnatsd_from,
    tnatsd_spares: desired.tnatsd_spares,
  };
}
