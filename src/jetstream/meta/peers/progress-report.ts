/** What the leader of a changing group tells the meta leader. Nobody answers: a new assignment follows, or none. */
import { countOf, isText, parseObject } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import { isPeerId } from '../../../raft/words.ts';
import { type Assignment, accountOf } from '../group/assignment.ts';
import type { Peers } from '../place/peer-sets.ts';

export const reportSubjects = {
  stream: '$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE',
  consumer: '$SYS.JSC.CONSUMER.ASSIGNMENT.RECONCILE',
} as const;

export interface Progress {
  /** Those that are to stay. */
  readonly scale_down_peers?: Peers;
  /** Who is to run it now. */
  readonly meta_peers?: Peers;
  /** Who has its data. */
  readonly members?: Peers;
  /** The Raft group has exactly the assigned peers. */
  readonly match?: boolean | undefined;
}

export interface ProgressReport extends Progress {
  readonly account: string;
  readonly stream: string;
  readonly consumer?: string | undefined;
  /** Of the `desired` that it is about. With the leader's term, it keeps old reports from counting. */
  readonly id?: string | undefined;
  readonly term: number;
}

export function encodeReport(assignment: Assignment, term: number, progress: Progress): Buffer {
  const report: ProgressReport = {
    account: accountOf(assignment),
    stream: assignment.stream,
    consumer: assignment.kind === 'consumer' ? assignment.name : undefined,
    id: assignment.group.desired?.id,
    term,
    ...progress,
    match: omitEmpty(progress.match === true),
  };
  return Buffer.from(goJson(report), 'utf8');
}

const isPeers = (value: unknown) =>
  Array.isArray(value) && value.length > 0 && value.every(isPeerId);
const checks = new Map<string, (value: unknown) => boolean>([
  ['account', isText],
  ['stream', isText],
  ['consumer', isText],
  ['id', isText],
  ['term', Number.isSafeInteger],
  ['scale_down_peers', isPeers],
  ['meta_peers', isPeers],
  ['members', isPeers],
  ['match', (value) => typeof value === 'boolean'],
]);

/** Undefined also for one with unknown fields: a newer server may mean something by them. */
export function decodeReport(payload: Buffer): ProgressReport | undefined {
  const json = parseObject(payload.toString('utf8')) ?? {};
  const { account, stream, term } = json;
  const isValid = Object.entries(json).every(([key, value]) => checks.get(key)?.(value));
  const isWhole = isText(account) && isText(stream) && countOf(term) > 0;
  return isValid && isWhole ? { ...json, account, stream, term: countOf(term) } : undefined;
}
