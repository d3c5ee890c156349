/**
 * The stored sessions of an account. On this server everything that changes a session runs in its _lane_, one thing
 * after the other. Between servers a record is only written if it is still the one that was read.
 */

import { FewAtATime } from '../../base/few-at-a-time.ts';
import { goQuote } from '../../base/go-quote.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { Router } from '../inbound/router.ts';
import { line } from '../message/headers.ts';
import { ConsumerRequests } from '../stored/consumer-requests.ts';
import type { JsClient } from '../stored/js-client.ts';
import { tolerateLimit } from '../stored/js-error.ts';
import { sessionSubject, streams, unreleasedSubject } from '../stored/names.ts';
import type { StateSharers } from '../stored/state-sharers.ts';
import { Refusal, reasons } from '../wire/codes.ts';
import { Span } from '../wire/span.ts';
import { SessionConsumers } from './consumers.ts';
import { sharedPartsOf } from './filter.ts';
import { decodeRecord, encodeRecord, SessionRecord } from './record.ts';
import { Shares } from './shares.ts';
import { StoredWills } from './stored-wills.ts';

/** Queues at work: when all devices come at once, JetStream's queue of requests must not run over. */
const workingMax = 256;
/** JetStream on this server may answer without a turn of the loop: after so many pieces of work others get theirs. */
const startsPerTurn = 16;

export class SessionStore {
  readonly js: JsClient;
  readonly requests: ConsumerRequests;
  readonly consumers: SessionConsumers;
  readonly shares: Shares;
  readonly wills: StoredWills;
  private readonly queues = new Map<string, Promise<void>>();
  private readonly working = new FewAtATime(workingMax);
  private startCount = 0;

  constructor(js: JsClient, router: Router, sharers: StateSharers) {
    this.js = js;
    this.wills = new StoredWills(js, router);
    this.requests = new ConsumerRequests(js);
    this.consumers = new SessionConsumers(js, this.requests, sharers);
    this.shares = new Shares(js, this.requests);
  }

  inOrder<T>(hash: string, work: () => Promise<T>): Promise<T> {
    const result = Promise.resolve(this.queues.get(hash)).then(() =>
      this.working.run(() => this.paced(work)),
    );
    const leave = (): void => {
      if (this.queues.get(hash) === last) this.queues.delete(hash);
    };
    const last = result.then(leave, leave);
    this.queues.set(hash, last);
    return result;
  }

  private async paced<T>(work: () => Promise<T>): Promise<T> {
    const isLastOfTurn =
      ++this.startCount % startsPerTurn === 0 && this.queues.size > startsPerTurn;
    if (isLastOfTurn) await workTurns(this.js.host.scheduler).next();
    return await work();
  }

  /** Nothing of the session is under way or waits. */
  isIdle(hash: string): boolean {
    return !this.queues.has(hash);
  }

  async settled(): Promise<void> {
    await Promise.all(this.queues.values());
  }

  /** Undefined: there is none. What cannot be read is an empty, clean session. Refuses the record of another id. */
  async load(id: string, hash: string): Promise<SessionRecord | undefined> {
    const loaded = await this.js.loadLast(streams.sessions, sessionSubject(this.js.domain, hash));
    const record =
      loaded && (decodeRecord(loaded.payload, loaded.sequence) ?? new SessionRecord(id));
    if (record?.liveWill?.lease !== this.wills.lease.name) this.wills.owed.delete(hash);
    if (loaded === undefined || record === undefined) return undefined;
    if (record.id !== id) throw collision(id);
    record.sequence = loaded.sequence;
    return record;
  }

  /** Of whichever id has this hash. */
  async peek(hash: string): Promise<SessionRecord | undefined> {
    const loaded = await this.js.loadLast(streams.sessions, sessionSubject(this.js.domain, hash));
    return loaded && decodeRecord(loaded.payload, loaded.sequence);
  }

  /** Every server hears the answer, and closes its own client of that id. */
  async save(record: SessionRecord): Promise<void> {
    const { js } = this;
    record.origin = js.host.serverHash;
    record.mayBeRecalled = !isAlone(js.host.options);
    const subject = sessionSubject(js.domain, record.hash);
    const expected = line('Nats-Expected-Last-Subject-Sequence', record.sequence);
    const payload = Span.of(encodeRecord(record));
    record.sequence = await js.patiently(() =>
      js.put(subject, expected, payload, `SP.${record.hash}`),
    );
    record.isUnsaved = false;
    this.wills.owed.delete(record.hash);
  }

  /** Ends all that belongs to a session but its record. `mayHold`: QoS 2 messages of its client may wait for PUBREL. */
  async clear(record: SessionRecord, mayHold = true): Promise<void> {
    await this.publishWill(record);
    for (const part of sharedPartsOf(record.filters.values()))
      await this.shares.leave(part, record.hash);
    await this.consumers.deleteAll(record);
    if (mayHold) await this.js.purge(streams.unreleased, unreleasedSubject(record.id, '*'));
  }

  async discard(record: SessionRecord, mayHold = true): Promise<void> {
    await this.clear(record, mayHold);
    if (record.sequence > 0) await this.js.remove(streams.sessions, record.sequence);
  }

  /** For a session that goes on or ends although the store is full. */
  publishWill(record: SessionRecord): Promise<void> {
    return this.wills.publish(record, () => this.save(record).catch(tolerateLimit));
  }
}

export function collision(id: string): Refusal {
  return new Refusal(
    reasons.badClientId,
    `another session has the same hash as client ID ${goQuote(id)}: choose another ID`,
  );
}
