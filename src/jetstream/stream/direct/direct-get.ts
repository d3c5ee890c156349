/**
 * Direct get (ADR-31): reads answered by the stream itself, without the API's queue and its JSON.
 *
 *     $JS.API.DIRECT.GET.<stream>             body: DirectGetRequest
 *     $JS.API.DIRECT.GET.<stream>.<subject>   no body: the last message of the subject
 *
 * Answers are messages to the reply subject with `Nats-Stream`, `Nats-Subject`, `Nats-Sequence` and
 * `Nats-Time-Stamp` behind the stored header, or a status without payload. Replicas share the queue
 * group, and one on the client's own server is preferred. A mirror with mirror_direct answers for its origin as well. Of a stream with strong reads only the
 * leader answers (strong-reads.ts). A replica or mirror whose data may be too old does not (context/freshness.ts).
 *
 * Requests are answered in the turn they came when nothing must be read from the disk; else each goes
 * on by itself once its block is there, at most `waitingMax` of them. So does one that asks for what was staged before
 * it: who put a value and looks at a mirror finds it there.
 */

import { Buffer } from 'node:buffer';
import { nanosWithin, secondsOf } from '../../../base/nanos.ts';
import { rfc3339Of } from '../../../base/rfc3339.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import { Waits } from '../../../platform/waits.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { OffloadedReadError } from '../../../store/stream-store.ts';
import {
  type Subscription,
  type SubscriptionScope,
  scopes,
} from '../../../subject/subscription.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import { settledSoon } from '../settled-soon.ts';
import type { StreamContext, StreamPart } from '../stream-context.ts';
import { DirectBatch } from './direct-batch.ts';
import {
  type DirectGetRequest,
  decodeDirectRequest,
  isContradictory,
  noRequest,
} from './direct-request.ts';

type StreamView = Pick<
  StreamContext,
  'account' | 'host' | 'name' | 'config' | 'store' | 'replica' | 'leads' | 'strongReads' | 'closed'
> & { readonly mirror?: { readonly servesOrigin: boolean } | undefined };

export const directGroup = '_sys_';
/** How many requests of one stream may wait for the disk. Further ones are dropped, as if the message were lost. */
export const waitingMax = 10_000;

export const directStatus = {
  empty: status('408 Empty Request'),
  malformed: status('408 Malformed Request'),
  bad: status('408 Bad Request'),
  apiLevel: status('412 Required Api Level'),
  tooMany: status('413 Too Many Results'),
  notFound: status('404 Message Not Found'),
  noResults: status('404 No Results'),
  /** The "no responders" status, because the stream no longer exists. */
  gone: status('503'),
  noMajority: status('503 No Majority'),
  offloaded: status('503 Offloaded Message Unavailable'),
};

function status(text: string): Buffer {
  return Buffer.from(`NATS/1.0 ${text}\r\n\r\n`, 'latin1');
}

/** How long a replica that leaves waits for its reads. */
const finishMsMax = 1000;

const none = Buffer.alloc(0);

export class DirectGet implements StreamPart {
  readonly stream: StreamView;
  private readonly subs: Subscription[] = [];
  /** Those for its own name, and not for the origin of a mirror. */
  private ownSubs: readonly Subscription[] = [];
  private listening = '';
  private readonly msg = new StoredMsg();
  private waiting = 0;
  private finishing: Waits | undefined;
  /** Only `start` and `stop` change it. */
  isStarted = false;
  /** The replica is leaving, so it starts again only if it has to lead. */
  private isWithdrawn = false;
  private scope: SubscriptionScope = scopes.everybody;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  /** A former leader keeps answering, unless reads are strong. */
  onLeader(leads: boolean): void {
    if (leads) this.isWithdrawn = false;
    if (leads) this.start();
    else this.onConfig();
  }

  start(): void {
    if (this.isWithdrawn) return;
    this.isStarted = true;
    this.onConfig();
  }

  onConfig(): void {
    const { leads, strongReads } = this.stream;
    const names = this.isStarted && (leads || !strongReads.isOn) ? directNames(this.stream) : [];
    if (names.join(' ') === this.listening) return;
    for (const sub of this.subs.splice(0)) this.stream.account.client.unsubscribe(sub);
    this.listening = names.join(' ');
    this.ownSubs = [];
    for (const name of names) {
      const subs = this.listen(`$JS.API.DIRECT.GET.${wireSubject(name)}`);
      this.subs.push(...subs);
      if (name === this.stream.name) this.ownSubs = subs;
    }
  }

  /**
   * A replica gets all requests of its server's clients, but only its usual share while it is behind its leader. A mirror may
   * always be behind, so it is not preferred to the replicas of its origin.
   */
  private updatePreference(): void {
    const { replica, store } = this.stream;
    if (replica === undefined || this.scope !== scopes.everybody) return;
    const scope = replica.group.isCurrent && !store.isLagging ? scopes.nearFirst : this.scope;
    for (const sub of this.ownSubs) sub.scope = scope;
  }

  stop(): void {
    this.isStarted = false;
    this.onConfig();
  }

  /** What it listens to, as `subject queue`. */
  get requests(): string[] {
    return this.subs.map(({ subject, queue }) => `${subject} ${queue}`);
  }

  /** Other servers send no more requests, but those on their way are still taken. */
  withdraw(): void {
    this.isWithdrawn = true;
    if (this.subs.length === 0) return;
    this.scope = scopes.here;
    this.listening = '';
    this.onConfig();
  }

  /** Stops, and resolves when the reads under way have ended, or after a short time. */
  async finish(): Promise<void> {
    this.stop();
    this.scope = scopes.everybody;
    this.finishing ??= new Waits(this.stream.host.timers);
    if (this.waiting > 0) await this.finishing.wait(finishMsMax);
  }

  private listen(subject: string): Subscription[] {
    const { client } = this.stream.account;
    const keyStart = subject.length + 1;
    return [
      client.subscribe(
        subject,
        (_subject, reply, header, payload) => this.processRequest(reply, header, payload),
        directGroup,
        this.scope,
      ),
      client.subscribe(
        `${subject}.>`,
        (asked, reply, header, payload) =>
          this.processSubject(asked.slice(keyStart), reply, header, payload),
        directGroup,
        this.scope,
      ),
    ];
  }

  private processRequest(reply: string, header: Buffer | undefined, payload: Buffer): void {
    if (reply === '') return;
    const request = readRequest(header, payload);
    if (Buffer.isBuffer(request)) this.respond(reply, request);
    else this.admit(request, reply);
  }

  private processSubject(
    key: string,
    reply: string,
    header: Buffer | undefined,
    payload: Buffer,
  ): void {
    if (reply === '') return;
    const request = readSubjectRequest(header, payload);
    if (Buffer.isBuffer(request)) this.respond(reply, request);
    else this.admit({ ...request, lastBySubject: key }, reply);
  }

  private admit(request: DirectGetRequest, reply: string): void {
    const { strongReads, replica } = this.stream;
    this.updatePreference();
    if (strongReads.isOn) {
      strongReads.pass((isCurrent) => {
        if (isCurrent && !this.stream.closed) this.read(request, reply);
        else this.respond(reply, directStatus.noMajority);
      });
    } else if (replica?.isTooStale === true) {
      this.respond(reply, directStatus.noMajority);
      replica.leaveReadsIfStale();
    } else this.read(request, reply);
  }

  private read(request: DirectGetRequest, reply: string): void {
    if (isAboutMany(request))
      this.runDetached(reply, () => new DirectBatch(this, request, reply).run());
    else this.respondCaughtUp(request, reply);
  }

  private respondCaughtUp(request: DirectGetRequest, reply: string): void {
    if (this.waiting >= waitingMax || !this.isStaged(request)) this.respondOnce(request, reply);
    else {
      this.runDetached(reply, async () => {
        await settledSoon(this.stream);
        this.respondOnce(request, reply);
      });
    }
  }

  private isStaged({ seq, lastBySubject }: DirectGetRequest): boolean {
    const { store, replica } = this.stream;
    if (replica?.isBehindLog) return true;
    if (store.stagedCount === 0) return false;
    const { lastSequence } = store.state();
    const asked = lastBySubject === '' ? seq : store.stagedSubjectSequence(lastBySubject);
    return asked !== undefined && asked > lastSequence;
  }

  /** One message: by sequence, the next or the last of a subject. */
  private respondOnce(request: DirectGetRequest, reply: string): void {
    const { store } = this.stream;
    const { lastBySubject, nextBySubject } = request;
    // As in nats-server, the last message of all subjects is the one with the last sequence, or none if that is gone.
    const seq = request.seq || (lastBySubject === '>' ? store.state().lastSequence : 0);
    const { msg } = this;
    const filters = [nextBySubject];
    const result =
      nextBySubject !== ''
        ? store.readNext(seq, filters, msg)
        : seq > 0
          ? store.read(seq, msg)
          : store.readLast(lastBySubject, msg);
    if (result === 'ok') this.respondWith(reply, msg, request.noHeaders);
    else if (result !== 'cold') this.respond(reply, directStatus.notFound);
    else {
      this.runDetached(reply, async () => {
        const isWanted = this.stream.account.client.watchInterest(reply);
        if (nextBySubject !== '') await store.warmNext(seq, filters, isWanted);
        else if (seq > 0) await store.warm(seq);
        else await store.warmLast(lastBySubject, isWanted);
        if (isWanted() && !this.stream.closed) this.respondOnce(request, reply);
      });
    }
  }

  private runDetached(reply: string, work: () => Promise<void>): void {
    if (this.waiting >= waitingMax) return;
    this.waiting++;
    work()
      .catch((error: Error) => {
        if (this.stream.closed) return;
        if (error instanceof OffloadedReadError) return this.respond(reply, directStatus.offloaded);
        this.stream.host.logger.error(
          `JetStream direct get on '${this.stream.name}' failed: ${error.message}`,
        );
      })
      .finally(() => {
        if (--this.waiting === 0) this.finishing?.wake();
      });
  }

  // ---- answers ----

  respond(reply: string, header: Buffer): void {
    const { closed, account } = this.stream;
    account.publish(reply, none, closed ? directStatus.gone : header);
  }

  /** `extra`: more header lines, each with its line end. */
  respondWith(reply: string, msg: StoredMsg, noHeaders: boolean, extra = ''): void {
    if (this.stream.closed) {
      this.respond(reply, directStatus.gone);
      return;
    }
    const header = noHeaders ? none : this.headerOf(msg, extra);
    const shown: Shown = { isAnswer: true, header };
    this.stream.account.delivery.deliver(reply, msg, '', shown);
  }

  private headerOf(msg: StoredMsg, extra: string): Buffer {
    const { timeHi: hi, timeLo: lo, headerStart: start, headerEnd: end } = msg;
    const time = rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo));
    const lines =
      `Nats-Stream: ${wireSubject(this.stream.name)}\r\nNats-Subject: ${msg.subject()}\r\n` +
      `Nats-Sequence: ${msg.sequence}\r\nNats-Time-Stamp: ${time}\r\n${extra}\r\n`;
    // The block's last line end makes room for more lines.
    const before = end === start ? 'NATS/1.0\r\n' : msg.buffer.latin1Slice(start, end - 2);
    return Buffer.from(before + lines, 'latin1');
  }
}

/** The request, or the status that refuses it. */
function readRequest(header: Buffer | undefined, payload: Buffer): DirectGetRequest | Buffer {
  if (requiresHigherApiLevel(header)) return directStatus.apiLevel;
  if (payload.length === 0) return directStatus.empty;
  const request = decodeDirectRequest(payload);
  if (request === undefined) return directStatus.malformed;
  const { seq, lastBySubject, nextBySubject, multiLast, startTimeNs } = request;
  const named = seq !== 0 || lastBySubject !== '' || nextBySubject !== '';
  if (!named && multiLast.length === 0 && startTimeNs === undefined) return directStatus.empty;
  return isContradictory(request) ? directStatus.bad : request;
}

function readSubjectRequest(
  header: Buffer | undefined,
  payload: Buffer,
): DirectGetRequest | Buffer {
  if (requiresHigherApiLevel(header)) return directStatus.apiLevel;
  if (payload.length === 0) return noRequest;
  const request = decodeDirectRequest(payload);
  if (request === undefined) return directStatus.malformed;
  return hasMoreThanHeaderChoice(request) ? directStatus.bad : request;
}

function isAboutMany({ batch, multiLast, startTimeNs }: DirectGetRequest): boolean {
  return batch !== 0 || multiLast.length > 0 || startTimeNs !== undefined;
}

function hasMoreThanHeaderChoice(request: DirectGetRequest): boolean {
  const { seq, lastBySubject, nextBySubject, batch, multiLast } = request;
  return (
    `${lastBySubject}${nextBySubject}` !== '' ||
    multiLast.length > 0 ||
    seq !== 0 ||
    batch !== 0 ||
    request.startTimeNs !== undefined ||
    request.upToSequence !== 0 ||
    request.upToTimeNs !== undefined
  );
}

/** Streams whose direct subjects this one answers. */
function directNames({ config, mirror }: StreamView): string[] {
  const names: string[] = [];
  if (config.allow_direct) names.push(config.name);
  if (config.mirror_direct && config.mirror !== undefined && mirror?.servesOrigin === true)
    names.push(config.mirror.name);
  return names;
}
