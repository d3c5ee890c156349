/** Entries and snapshots of the meta group, in the bytes of nats-server. Decoding throws for anything else. */

import { Buffer } from 'node:buffer';
import { goJson, JsonText } from '../../../base/go-json.ts';
import { decodeLeniently, field } from '../../../base/go-struct-decode.ts';
import { decodeS2Block, encodeS2Block } from '../../../codec/s2-block.ts';
import { decodeS2Stream, encodeS2Stream } from '../../../codec/s2-stream.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import { type Assignment, accountOf, type MetaOp } from './assignment.ts';
import {
  assignmentJson,
  consumerAssignmentOf,
  consumerAssignmentShape,
  type StreamJson,
  streamAssignmentOf,
  streamAssignmentShape,
} from './assignment-json.ts';
import { Assignments } from './assignments.ts';

const streamOps = { assign: 0, remove: 2, update: 11 } as const;
const consumerOps = { assign: 1, remove: 3, withState: 9 } as const;

/** Of what is unpacked; a string cannot be much longer. */
export const metaJsonBytesMax = 500 << 20;

export function encodeMetaOp({ op, assignment }: MetaOp): Buffer {
  const json = Buffer.from(`${goJson(assignmentJson(assignment))}\n`, 'utf8');
  const entry = (code: number, body: Buffer) => Buffer.concat([Buffer.of(code), body]);
  if (assignment.kind === 'stream') return entry(streamOps[op], json);
  if (op === 'remove') return entry(consumerOps.remove, json);
  if (assignment.state === undefined) return entry(consumerOps.assign, json);
  return entry(consumerOps.withState, encodeS2Stream(json));
}

export function decodeMetaOp(entry: Buffer): MetaOp {
  const body = entry.subarray(1);
  const stream = () => streamAssignmentOf(decodeLeniently(body, streamAssignmentShape));
  const consumer = (json: Buffer) =>
    consumerAssignmentOf(decodeLeniently(json, consumerAssignmentShape));
  switch (entry[0] ?? -1) {
    case streamOps.assign:
      return { op: 'assign', assignment: stream() };
    case streamOps.update:
      return { op: 'update', assignment: stream() };
    case streamOps.remove:
      return { op: 'remove', assignment: stream() };
    case consumerOps.assign:
      return { op: 'assign', assignment: consumer(body) };
    case consumerOps.remove:
      return { op: 'remove', assignment: consumer(body) };
    case consumerOps.withState:
      return { op: 'assign', assignment: consumer(decodeS2Stream(body, metaJsonBytesMax)) };
    default:
      throw new Error(`unknown meta entry op type: ${entry[0]}`);
  }
}

/** Assignments that one piece of work encodes or decodes. */
const pieceAssignments = 64;

/** The assignments must not change until it is done. */
export function* encodeMetaSnapshot(assignments: Assignments): Pieces<Buffer> {
  const parts: Buffer[] = [];
  let count = 0;
  for (const one of assignments.all()) {
    if (one.kind !== 'stream') continue;
    const consumers: JsonText[] = [];
    for (const consumer of assignments.consumers(accountOf(one), one.stream)) {
      consumers.push(new JsonText(goJson(lastingJson(consumer))));
      if (++count % pieceAssignments === 0) yield;
    }
    const json = goJson({ ...lastingJson(one), Consumers: consumers });
    parts.push(Buffer.from(`${parts.length === 0 ? '[' : ','}${json}`, 'utf8'));
    if (++count % pieceAssignments === 0) yield;
  }
  if (parts.length === 0) return Buffer.alloc(0);
  return encodeS2Block(Buffer.concat([...parts, Buffer.from(']')]));
}

/** Without what belongs to the request that made it. */
function lastingJson(assignment: Assignment): object {
  const { acc, svc, cluster } = assignment.client;
  const json = assignmentJson({
    ...assignment,
    client: { acc, svc, cluster },
    subject: '',
    reply: '',
  });
  return { ...json, state: undefined, restore_state: undefined };
}

const snapshotShape = {
  name: 'snapshot',
  fields: [field('streams', { list: { custom: (raw: string): unknown => raw } })],
};

export function* decodeMetaSnapshot(snapshot: Buffer): Pieces<Assignments> {
  const assignments = new Assignments();
  if (snapshot.length === 0) return assignments;
  const list = decodeS2Block(snapshot, metaJsonBytesMax);
  const json = Buffer.concat([Buffer.from('{"streams":'), list, Buffer.from('}')]);
  const { streams = [] }: { streams?: string[] } = decodeLeniently(json, snapshotShape);
  let count = 0;
  for (const raw of streams) {
    const one: StreamJson = decodeLeniently(Buffer.from(raw, 'latin1'), streamAssignmentShape);
    const assignment = streamAssignmentOf(one);
    const { client, stream } = assignment;
    assignments.apply({ op: 'assign', assignment });
    for (const each of one.Consumers ?? []) {
      const consumer = consumerAssignmentOf({ client, ...each, stream });
      assignments.apply({ op: 'assign', assignment: consumer });
      if (++count % pieceAssignments === 0) yield;
    }
    if (++count % pieceAssignments === 0) yield;
  }
  return assignments;
}
