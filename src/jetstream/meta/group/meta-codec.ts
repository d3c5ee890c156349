/** Entries and snapshots of the meta group, in the bytes of nats-server. Decoding throws for anything else. */

import { Buffer } from 'node:buffer';
import { goJson } from '../../../base/go-json.ts';
import { decodeLeniently, type GoShape } from '../../../base/go-struct-decode.ts';
import { splitJson } from '../../../base/split-json.ts';
import { decodeS2Block } from '../../../codec/s2-block.ts';
import { JoinedS2Block } from '../../../codec/s2-join.ts';
import { decodeS2Stream, encodeS2Stream } from '../../../codec/s2-stream.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import type { Assignment, MetaOp } from './assignment.ts';
import {
  assignmentJson,
  type ConsumerJson,
  consumerAssignmentOf,
  consumerAssignmentShape,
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
  const block = new JoinedS2Block();
  let texts: string[] = [];
  let isEmpty = true;
  for (const text of snapshotTexts(assignments)) {
    isEmpty = false;
    if (texts.push(text) < pieceAssignments) continue;
    block.add(Buffer.from(texts.join(''), 'utf8'));
    texts = [];
    yield;
  }
  if (isEmpty) return Buffer.alloc(0);
  block.add(Buffer.from(`${texts.join('')}]}]`, 'utf8'));
  return block.finish();
}

/** One for each assignment. The last stream, its list of consumers and the list of streams stay open. */
function* snapshotTexts(assignments: Assignments): Generator<string> {
  let before: Assignment | undefined;
  for (const one of assignments.all()) {
    const json = goJson(lastingJson(one));
    if (one.kind === 'consumer') yield before?.kind === 'consumer' ? `,${json}` : json;
    else yield `${before === undefined ? '[' : ']},'}${json.slice(0, -1)},"Consumers":[`;
    before = one;
  }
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

export function* decodeMetaSnapshot(snapshot: Buffer): Pieces<Assignments> {
  const assignments = new Assignments();
  if (snapshot.length === 0) return assignments;
  const list = decodeS2Block(snapshot, metaJsonBytesMax).latin1Slice().trim();
  if (list === 'null') return assignments;
  if (!list.startsWith('[')) throw new Error('a snapshot of the meta group is not a list');
  const decode = (raw: string, shape: GoShape) =>
    decodeLeniently(Buffer.from(raw, 'latin1'), shape);
  let count = 0;
  for (const raw of yield* splitJson(list)) {
    const { own, consumers } = yield* splitStream(raw);
    const assignment = streamAssignmentOf(decode(own, streamAssignmentShape));
    const { client, stream } = assignment;
    assignments.apply({ op: 'assign', assignment });
    for (const each of consumers) {
      const json: ConsumerJson = decode(each, consumerAssignmentShape);
      const consumer = consumerAssignmentOf({ client, ...json, stream });
      assignments.apply({ op: 'assign', assignment: consumer });
      if (++count % pieceAssignments === 0) yield;
    }
    if (++count % pieceAssignments === 0) yield;
  }
  return assignments;
}

const consumersKey = /^\s*"consumers"\s*:\s*(?=\[)/i;

/** A stream may have thousands of consumers, so they are decoded one by one. */
function* splitStream(raw: string): Pieces<{ own: string; consumers: string[] }> {
  if (!raw.trimStart().startsWith('{')) return { own: raw, consumers: [] };
  const members = yield* splitJson(raw);
  const list = members.find((member) => consumersKey.test(member));
  return {
    own: `{${members.filter((member) => member !== list).join()}}`,
    consumers: list === undefined ? [] : yield* splitJson(list.replace(consumersKey, '')),
  };
}
