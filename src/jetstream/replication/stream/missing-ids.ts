/**
 * A snapshot has no message ids, and a store has only those of the messages that are left. So a replica that takes the state of a
 * snapshot, the leader's or its own at a start, asks the other members for the ids of the sequences that it has passed over. It asks
 * the leader first, and goes on to the next member if that one lacks some too.
 *
 * What must stay true:
 * - The log waits meanwhile, so the member does not begin to lead without the ids.
 * - A new replica gets the ids before the messages, because the end of its store says that a move may finish.
 * - Members that are silent hold it up only for a while: a stream without some ids is better than none.
 */
import { startWait, type Wait } from '../../../platform/waits.ts';
import { replication, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import {
  decodeIdsResponse,
  type IdsRequest,
  type IdsResponse,
  idsSubject,
  type StreamEnd,
} from './id-transfer.ts';
import { IdServer, type IdsHost } from './serve-ids.ts';

interface MissingIdsHost extends IdsHost {
  readonly applier: { readonly position: number };
}

type Range = Pick<IdsRequest, 'after' | 'through'>;
/** `absent`: the member is not connected, or cannot send ids. */
type Failure = 'absent' | 'silent';

/** How long a response is waited for. A leader that is heard gets more attempts, each longer than the last. */
const responseMs = 1000;
const attemptsMax = 5;

export class MissingIds {
  readonly server: IdServer;
  isFetching = false;
  private readonly host: MissingIdsHost;
  private missing: Range | undefined;
  private askedTerm = -1;
  private end: StreamEnd | undefined;
  private waiting: Wait<IdsResponse | Failure> | undefined;
  private isCancelled = false;

  constructor(host: MissingIdsHost) {
    this.host = host;
    this.server = new IdServer(host, () => this.missing?.after ?? host.applier.position);
  }

  cancel(): void {
    this.isCancelled = true;
    this.waiting?.end('absent');
  }

  /** The log jumps from the sequence `position` to `last`. */
  onSnapshot(position: number, last: number): void {
    const { store } = this.host;
    const { firstSequence, lastSequence, msgs } = store.local.state();
    const isBehind = lastSequence < last;
    const hasRest = !isBehind && msgs > 0 && msgs === lastSequence - firstSequence + 1;
    const through = hasRest ? Math.min(last, firstSequence - 1) : last;
    const after = this.missing?.after ?? position;
    if (through > after) this.missing = { after, through };
  }

  /** Call it while the log waits. Resolves with what a member has said of the last missing message. */
  async fetchIfPossible(): Promise<StreamEnd | undefined> {
    const { store, group } = this.host;
    const isBehind = store.local.tailSequence < (this.missing?.through ?? 0);
    if (isBehind || group.core.leader !== '') await this.fetch();
    return this.end;
  }

  /** After a start, others can be reached when there is a leader. That may be this member, which does not serve yet. */
  onChange(): void {
    const { core, queue } = this.host.group;
    if (this.missing === undefined || core.leader === '' || core.term === this.askedTerm) return;
    this.askedTerm = core.term;
    void queue.pause(() => this.fetch());
  }

  private async fetch(): Promise<void> {
    const { missing, host } = this;
    const { leader, members } = host.group.core;
    if (missing === undefined) return;
    const results = new Set<string>();
    this.isFetching = true;
    for (const peer of new Set([leader, ...members.peers])) {
      if (peer === '' || peer === host.parts.groups.self || results.has('complete')) continue;
      results.add(await this.fetchFrom(peer, missing));
    }
    this.isFetching = false;
    const hasAllThereIs = leader !== '' && !results.has('silent') && !this.isCancelled;
    if (results.has('complete') || hasAllThereIs) this.missing = undefined;
  }

  private async fetchFrom(
    peer: PeerId,
    { after, through }: Range,
  ): Promise<'complete' | 'partial' | Failure> {
    const { group, parts, stream } = this.host;
    const request = { group: group.name, peer: parts.groups.self, after, through, from: 0 };
    for (let attempt = 1; ;) {
      const response = await this.ask(peer, request, attempt * responseMs);
      if (typeof response === 'string') {
        const isAlive = response === 'silent' && peer === group.core.leader && group.hearsLeader;
        if (!isAlive || ++attempt > attemptsMax) return response;
        // It may have restarted, and then numbers its ids in another way.
        request.from = 0;
        continue;
      }
      // Ids that a leader has proposed must stay the last ones of its window.
      if (group.leads) return 'silent';
      this.learn(response, through);
      if (response.next <= request.from) return response.isComplete ? 'complete' : 'partial';
      request.from = response.next;
      await workTurns(stream.host.scheduler).nextOf(replication);
    }
  }

  private learn({ ids, end }: IdsResponse, through: number): void {
    const { stream, store } = this.host;
    const { ingest } = stream;
    for (const { id, sequence, timeMs } of ids)
      if (sequence <= through) ingest.dedupe.learn(id, sequence, timeMs);
    if (end.sequence === through) {
      this.end = end;
      ingest.dedupe.keepLast(end.id, through);
    }
    if (store.local.tailSequence === through) ingest.lastMsgId = ingest.dedupe.idOf(through);
  }

  private async ask(peer: PeerId, request: IdsRequest, ms: number): Promise<IdsResponse | Failure> {
    if (this.isCancelled) return 'absent';
    const {
      stream,
      parts: { system },
    } = this.host;
    const reply = `${idsSubject(request.peer)}.${stream.account.ids.next()}`;
    const wait = startWait<IdsResponse | Failure>(stream.host.timers, ms, () => 'silent');
    const sub = system.subscribe(reply, (_subject, _reply, _header, body) =>
      wait.end(decodeIdsResponse(body) ?? 'absent'),
    );
    this.waiting = wait;
    const body = Buffer.from(JSON.stringify(request));
    if (system.publish(idsSubject(peer), body, { reply }) === 0) wait.end('absent');
    const result = await wait.result;
    this.waiting = undefined;
    system.unsubscribe(sub);
    return result;
  }
}
