/** /ui/moves: the streams of a survey whose servers are changing, and the consumers that move without their stream. */
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { type Assignment, accountOf } from '../../jetstream/meta/group/assignment.ts';
import type { Assignments } from '../../jetstream/meta/group/assignments.ts';
import { holdersOf, isWithin, type Peers, without } from '../../jetstream/meta/place/peer-sets.ts';
import type { MonitorContext } from '../context.ts';
import type { Query } from '../query.ts';
import { timeMsOf } from '../survey/bare-facts.ts';
import { peerName } from '../survey/roll-call.ts';
import type { MoveRow } from '../survey/rows.ts';
import { consumerKey, type Survey, streamKey } from '../survey/survey.ts';
import type { ListPage } from './documents.ts';
import { entriesPerStep, type ListRules, listPage, type Steps } from './list-page.ts';

const rules: ListRules<MoveRow, MoveRow> = {
  keys: { began: ({ beganMs }) => beganMs, stream: ({ stream }) => stream },
  textOf: ({ account, stream, consumer, from, to }) =>
    [account, stream, consumer, ...from, ...to].join('\n'),
  rowOf: (row) => row,
};

export function buildMoves(
  context: MonitorContext,
  survey: Survey,
  query: Query,
): Steps<ListPage<MoveRow>> {
  return listPage(movesOf(context, survey), rules, query);
}

function* movesOf(context: MonitorContext, survey: Survey): Generator<MoveRow | undefined> {
  const cluster = clusterOf(context.jetstream?.());
  if (cluster === undefined) return;
  const { applied } = cluster.meta;
  const namesOf = (peers: Peers): string[] =>
    peers.map((id) => peerName(cluster.peers.table.nameOf(id), id)).sort();
  let seen = 0;
  for (const one of applied.all()) {
    if (++seen % entriesPerStep === 0) yield undefined;
    const { desired, peers } = one.group;
    if (desired === undefined || !isShown(one, applied, survey)) continue;
    const holders = holdersOf(one.group);
    const before = desired.cancel_move ? undefined : desired.origin?.peers;
    const gained = without(desired.peers, before ?? holders);
    const phase = isWithin(desired.peers, holders) ? 'finishing' : 'copying';
    const account = accountOf(one);
    yield {
      account,
      stream: one.stream,
      consumer: one.kind === 'consumer' ? one.name : '',
      from: namesOf(without(before ?? peers, desired.peers)),
      to: namesOf(gained.length > 0 ? gained : desired.peers),
      phase: desired.cancel_move ? 'cancelling' : phase,
      bytes:
        one.kind === 'stream'
          ? survey.streams.get(streamKey(account, one.stream))?.bytes
          : undefined,
      beganMs: timeMsOf(desired.created),
    };
  }
}

/** The survey has only what the viewer may see. */
function isShown(one: Assignment, all: Assignments, { streams, consumers }: Survey): boolean {
  const account = accountOf(one);
  if (one.kind === 'stream') return streams.has(streamKey(account, one.stream));
  const isCarried = all.stream(account, one.stream)?.group.desired !== undefined;
  return !isCarried && consumers.has(consumerKey(account, one.stream, one.name));
}
