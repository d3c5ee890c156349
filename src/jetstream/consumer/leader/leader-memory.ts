/**
 * What the leader of a consumer knows beyond the state in the log, as notes for its successor (replication/handover-notes.ts).
 * Times are relative to the moment of the note, so clocks that disagree can shorten a request, but hardly prolong it.
 */
import { countOf, type Json, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { ConsumerLeader } from './consumer-leader.ts';
import type { WaitingRequest } from './wait-queue.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'settings' | 'state' | 'marks' | 'skipList' | 'count' | 'nowMs' | 'steadyMs'
>;
type LeaderView = Pick<ConsumerLeader, 'pull' | 'push' | 'features' | 'signal'>;

const duePerNote = 10_000;

/** The leader no longer has the pull requests and the due redeliveries afterwards. */
export function takeMemory(consumer: ConsumerView, { pull, push, features }: LeaderView): Json[] {
  const { marks } = consumer;
  const { queue } = consumer.state;
  const atMs = Math.floor(consumer.nowMs);
  const deliveredMs = Math.floor(marks.lastDeliveredMs);
  const ackedMs = Math.floor(marks.lastAckedMs);
  const notes: Json[] = [{ atMs, deliveredMs, ackedMs, pin: pull?.pin.note(), push: push?.note() }];
  notes.push({ listThrough: consumer.skipList.through, pending: consumer.count.reported });
  notes.push({ filters: consumer.settings.filters.join(' '), count: consumer.count.known });
  for (const sequence of features.deadLetters?.waitingSequences ?? []) queue.add(sequence);
  while (queue.size > 0) {
    const due: number[] = [];
    for (let next = queue.first(); next > 0 && due.length < duePerNote; next = queue.first()) {
      due.push(next);
      queue.delete(next);
    }
    notes.push({ due });
  }
  return notes.concat(takePulls(consumer, pull));
}

/** One note for each waiting pull request, which the leader no longer has afterwards. */
export function takePulls({ nowMs, steadyMs }: ConsumerView, pull: LeaderView['pull']): Json[] {
  const notes: Json[] = [];
  for (let request = pull?.waiting.head; request; request = request.next)
    notes.push({ atMs: Math.floor(nowMs), pull: encodePull(request, steadyMs) });
  pull?.waiting.clear();
  return notes;
}

/** Call it when the leader has begun to serve. */
export function resumeMemory(
  consumer: ConsumerView,
  leader: LeaderView,
  notes: readonly Json[],
): void {
  const { state, marks, nowMs, steadyMs } = consumer;
  const { pull, push, features } = leader;
  for (const note of notes) {
    const notedMs = steadyMs - Math.max(0, nowMs - countOf(note.atMs));
    marks.lastDeliveredMs = countOf(note.deliveredMs) || marks.lastDeliveredMs;
    marks.lastAckedMs = countOf(note.ackedMs) || marks.lastAckedMs;
    if (note.pin !== undefined) pull?.pin.resume(objectOf(note.pin));
    if (note.push !== undefined) push?.resume(objectOf(note.push), notedMs);
    if (note.pull !== undefined) pull?.add(decodePull(objectOf(note.pull), notedMs), steadyMs);
    for (const due of listOf(note.due).map(countOf))
      if (state.isSent(due) && features.deadLetters?.takesFailed(due) !== true)
        state.queue.add(due);
  }
  leader.signal();
}

function encodePull(request: WaitingRequest, nowMs: number): Json {
  const { reply, left, delivered, bytesLeft, noWait, heartbeatMs } = request;
  const { group, pinId, minPending, minAckPending, priority } = request;
  const rest = (ms: number): number => (ms === 0 ? 0 : Math.max(1, ms - nowMs));
  return {
    ...{ reply, left, delivered, bytesLeft, noWait, heartbeatMs },
    ...{ group, pinId, minPending, minAckPending, priority },
    expiresInMs: rest(request.expiresMs),
    beatsInMs: rest(request.nextHeartbeatMs),
  };
}

function decodePull(note: Json, notedMs: number): WaitingRequest {
  const numberOf = (value: unknown): number => (typeof value === 'number' ? value : 0);
  const timeOf = (value: unknown): number =>
    numberOf(value) === 0 ? 0 : Math.max(1, notedMs + numberOf(value));
  return {
    reply: textOf(note.reply),
    left: numberOf(note.left),
    delivered: numberOf(note.delivered),
    bytesLeft: numberOf(note.bytesLeft),
    receivedMs: notedMs,
    expiresMs: timeOf(note.expiresInMs),
    noWait: note.noWait === true,
    heartbeatMs: numberOf(note.heartbeatMs),
    nextHeartbeatMs: timeOf(note.beatsInMs),
    group: textOf(note.group),
    minPending: numberOf(note.minPending),
    minAckPending: numberOf(note.minAckPending),
    pinId: textOf(note.pinId),
    priority: numberOf(note.priority),
    backPressureUntilMs: 0,
    replica: 'unchecked',
    next: null,
  };
}
