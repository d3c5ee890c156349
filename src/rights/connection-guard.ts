/**
 * Hot: applies `decide` to what one connection publishes, on the server that it is connected to. Budget: a message that is not for JetStream,
 * or that fits a lane, allocates nothing.
 *
 * A request that depends on a stream or consumer waits while the server asks about them. Other messages of the connection pass it, but
 * the pulls and acknowledgements of one consumer keep their order. Their allowance is remembered, and renewed in the background.
 */
import type { Account } from '../account/account.ts';
import { isOfJetStream } from '../auth/rights.ts';
import { type Json, parseObject } from '../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../base/go-json.ts';
import type { Connection } from '../connection/connection.ts';
import type { Bytes, Guard, GuardedSender } from '../connection/guard.ts';
import { buildMsg } from '../deliver/build-msg.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import { withHeader } from '../deliver/message-header.ts';
import { withheldVerb } from '../jetstream/consumer/leader/ack-verb.ts';
import type { ReadCheck } from '../jetstream/stream/direct/direct-get.ts';
import { headerNames, headers } from '../jetstream/stream/header-scan.ts';
import type { SubscriptionFilter } from '../subject/subscription.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { quotedErrors } from '../wire/protocol-errors.ts';
import {
  decide,
  isQuestion,
  isRefusal,
  type Located,
  locate,
  noFacts,
  unknownRow,
} from './decide.ts';
import { DeliveryScreen, revealsHidden } from './delivery-screen.ts';
import { renamedToJetStream, resolveImport } from './imported-api.ts';
import {
  type Allowance,
  destinationError,
  forbidden,
  keyOf,
  type Refusal,
  type Request,
} from './inquiry.ts';
import { Lanes } from './lanes.ts';
import { getLocally, sequenceIn } from './local-get.ts';
import { Policy, policyOf } from './policy.ts';
import { hasOrders } from './publish-checks.ts';
import { Questions, type Response } from './questions.ts';
import { isOnlyForClientsHere, receptionOf } from './receivers.ts';
import type { Form } from './request-table.ts';
import { reviews, storedError } from './reviews.ts';
import type { SubjectSet } from './subject-set.ts';

/** An allowance is renewed when it is used after the first time, and is forgotten after the second. */
export const renewalMs = 30_000;
export const allowedMs = 60_000;
/** The connection is not read while so many of its messages wait. Beyond the maximum, which only HTTP can reach, they are refused. */
export const waitingPause = 64;
export const waitingMax = 4096;
export const questionsMax = 256;
const rememberedMax = 4096;
const reasonBytesMax = 600;
/** Ends the key of an allowance for which JetStream has not responded. Without it, each pull would wait for that. */
const forInboxes = ' inboxes';
const dollar = 0x24;
const underscore = 0x5f;
const noPayload = Buffer.alloc(0);
const withheldPayload = Buffer.from(withheldVerb);

/** A message that the guard has looked at more closely. */
interface Case {
  readonly request: Request;
  readonly located: Located;
  /** As it was published. */
  readonly subject: string;
  readonly sender: GuardedSender;
  /** The queue groups that a leaf node has chosen. */
  readonly queues: readonly string[];
  /** Names the allowance of a row that lasts, and is empty for the others. */
  readonly key: string;
}

type Refused = Pick<Case, 'subject' | 'located'> & { readonly request: Pick<Request, 'reply'> };

/** Whether a stream of this server's JetStream stores the subject, on whatever member. */
export type IsStored = (account: Account, subject: string) => boolean;

const questionsByAccount = new WeakMap<Account, Questions>();

/** Null if the user's permissions need no guard. */
export function guardOf(
  connection: Connection,
  deliverer: Deliverer,
  isStored: IsStored,
): Guard | null {
  const { permissions, link, account, host } = connection;
  // Such a leaf node is a member, and holds the streams itself.
  if (permissions === undefined || (link !== null && account === host.systemAccount)) return null;
  const policy = link === null ? policyOf(permissions) : new Policy(permissions, true);
  return policy.isEmpty ? null : new ConnectionGuard(connection, deliverer, policy, isStored);
}

class ConnectionGuard implements Guard {
  private readonly connection: Connection;
  private readonly account: Account;
  private readonly deliverer: Deliverer;
  private readonly policy: Policy;
  private readonly isStored: (subject: string) => boolean;
  private readonly lanes: Lanes;
  /** When each lasting allowance was last confirmed. */
  private readonly allowed = new Map<string, number>();
  private readonly deciding = new Map<string, Promise<Allowance | Refusal>>();
  /** The prefix under which each stream was last reached. An acknowledgement does not tell it. */
  private readonly prefixes = new Map<string, string>();
  private waiting = 0;
  private resume: (() => void) | undefined = undefined;
  private imports: readonly unknown[] = [];
  private importCount = 0;
  private renamed: SubjectSet | undefined = undefined;

  constructor(connection: Connection, deliverer: Deliverer, policy: Policy, isStored: IsStored) {
    this.connection = connection;
    this.account = connection.account;
    this.deliverer = deliverer;
    this.policy = policy;
    this.isStored = (subject) => isStored(this.account, subject);
    this.lanes = new Lanes(policy);
  }

  admits(msg: InboundMsg, sender: GuardedSender): boolean {
    const { buffer, subjectStart, subjectEnd, payloadStart, headerSize } = msg;
    const isRenamed = this.isRenamed(buffer, subjectStart, subjectEnd);
    if (headerSize <= 0 || !hasOrders(buffer, payloadStart, payloadStart + headerSize)) {
      if (buffer[subjectStart] === dollar) {
        const lane = this.lanes.find(msg, this.deliverer.nowMs);
        if (lane !== undefined) {
          if (lane.check === undefined) return true;
          if (!getLocally(this.deliverer, this.account, msg, lane.check))
            this.defer(copyOf(this.caseOf(msg, sender, isRenamed)));
          return false;
        }
      } else if (!isRenamed) {
        const { hasRights, permissions } = this.policy;
        const isListed =
          !hasRights || permissions.canPublishBytes(buffer, subjectStart, subjectEnd);
        if (isListed && this.lanes.allowsReply(msg)) return true;
      }
    }
    return this.examine(this.caseOf(msg, sender, isRenamed), msg);
  }

  admitsAtOnce({ buffer, start, end }: Bytes, reply: string, body: Bytes): boolean | undefined {
    if (!this.isRenamed(buffer, start, end) && buffer[start] !== dollar) return undefined;
    const subject = buffer.latin1Slice(start, end);
    const payload = body.buffer.subarray(body.start, body.end);
    const resolved = resolveImport(this.account, subject);
    if (!isOfJetStream(resolved.subject)) return undefined;
    const { owner, policy, isStored } = this;
    const request = { ...resolved, reply, header: undefined, payload, owner, isStored };
    const verdict = decide(policy, request, noFacts);
    if (isRefusal(verdict) || isQuestion(verdict) || verdict.review || verdict.payload)
      return false;
    return policy.hasRights ? !policy.barred.covering(subject) : undefined;
  }

  withholds(msg: InboundMsg): boolean {
    const { hidden } = this.policy;
    const { buffer, subjectStart, subjectEnd, toStart, toEnd } = msg;
    const first = buffer[subjectStart];
    if ((first === dollar || first === underscore) && revealsHidden(this.policy, msg)) return true;
    if (toStart === toEnd || !hidden.matchesBytes(buffer, subjectStart, subjectEnd)) return false;
    const { rule } = hidden.touching(msg.subject()) ?? {};
    this.onWithheld(msg, `a consumer has sent a message that is denied by ${rule}`);
    return true;
  }

  filterFor(subject: string, base: SubscriptionFilter | undefined): SubscriptionFilter | undefined {
    const { policy } = this;
    if (!policy.hasRights && policy.denied.isEmpty) return base;
    return new DeliveryScreen(policy, subject, base, (msg, why) => this.onWithheld(msg, why));
  }

  private get owner(): string {
    const { user, host, id } = this.connection;
    const isNamed = user !== undefined && user.name !== '' && user.isNameClaimed !== true;
    return `${this.account.name}/${isNamed ? user.name : ` ${host.copyInfo().server_id} ${id}`}`;
  }

  private get questions(): Questions {
    const { account, connection, deliverer } = this;
    let questions = questionsByAccount.get(account);
    if (questions === undefined) {
      questions = new Questions(connection.host, deliverer, account);
      questionsByAccount.set(account, questions);
    }
    return questions;
  }

  private isRenamed(buffer: Buffer, start: number, end: number): boolean {
    const { serviceImports } = this.account;
    if (serviceImports !== this.imports || serviceImports.length !== this.importCount) {
      this.imports = serviceImports;
      this.importCount = serviceImports.length;
      const renamed = renamedToJetStream(this.account);
      this.renamed = renamed.isEmpty ? undefined : renamed;
      this.lanes.clear();
    }
    return this.renamed?.matchesBytes(buffer, start, end) === true;
  }

  /** Its buffers are still those of the message. */
  private caseOf(msg: InboundMsg, sender: GuardedSender, isRenamed: boolean): Case {
    const subject = msg.subject();
    const resolved = isRenamed ? resolveImport(this.account, subject) : { subject, api: undefined };
    const request = {
      subject: resolved.subject,
      api: resolved.api,
      reply: msg.reply(),
      header: msg.header(),
      payload: msg.payload(),
      owner: this.owner,
      isStored: this.isStored,
    };
    let located = locate(request);
    const { row, place } = located;
    if (row.pattern.startsWith('$JS.')) {
      const api = this.prefixes.get(place.stream) ?? place.api;
      located = { row, place: { ...place, api } };
    } else if (row.pattern.startsWith('CONSUMER.'))
      remember(this.prefixes, place.stream, place.api);
    const { api, stream, consumer } = located.place;
    const key = row.lasts ? `${row.pattern} ${api} ${stream} ${consumer}` : '';
    return { request, located, subject, sender, queues: msg.queueNames ?? msg.queues(), key };
  }

  /** As `admits`. */
  private examine(one: Case, msg: InboundMsg): boolean {
    const { request, located, subject, key } = one;
    const listed = this.listError(one);
    const verdict = listed ?? decide(this.policy, request, noFacts, located);
    if (isRefusal(verdict)) {
      this.refuse(one, verdict, listed === undefined ? located.row.form : 'no responders');
      return false;
    }
    if (!isQuestion(verdict)) {
      if (verdict.ackError !== undefined) return this.admitsWithoutAck(one, verdict.ackError);
      if (isGetBySequence(one, msg)) return this.admitsBySequence(one, msg, verdict);
      if (verdict.review === undefined && verdict.payload === undefined) {
        if (subject === request.subject) this.lanes.open(subject, located, Infinity);
        return true;
      }
    } else if (key !== '' && this.isRemembered(one)) return true;
    this.defer(copyOf(one));
    return false;
  }

  /** The reply subject of a leaf node's request may have to find its way back, which only an ordinary delivery notes. */
  private admitsBySequence(one: Case, msg: InboundMsg, { review }: Allowance): boolean {
    if (review === undefined) {
      this.lanes.openForSequences(one.subject, undefined);
      return true;
    }
    if (this.connection.link === null) {
      const check = this.readCheckOf(one.subject, one.located);
      this.lanes.openForSequences(one.subject, check);
      if (getLocally(this.deliverer, this.account, msg, check)) return false;
    }
    this.defer(copyOf(one));
    return false;
  }

  private readCheckOf(subject: string, located: Located): ReadCheck {
    return (stored, reply) => {
      const error = storedError(this.policy, located.place.stream, stored);
      if (error !== undefined)
        this.refuse({ request: { reply }, subject, located }, forbidden(error), located.row.form);
      return error === undefined;
    };
  }

  /** Streams in other accounts and domains are not known here. A header keeps those from acknowledging. */
  private admitsWithoutAck(one: Case, ackError: string): boolean {
    const { subject, request } = one;
    if (isOnlyForClientsHere(this.deliverer, this.account, subject)) return true;
    if (this.isStored(subject)) this.refuse(one, forbidden(ackError), 'no responders');
    else {
      const name = headerNames[headers.noAck]!;
      this.send(
        one,
        request.payload,
        withHeader(request.header, name, utf8FromLatin1(request.reply)),
      );
    }
    return false;
  }

  private send({ subject, request, queues, sender }: Case, payload: Buffer, header?: Buffer): void {
    const msg = buildMsg(subject, request.reply, payload, header);
    if (queues.length > 0) msg.queueNames = queues;
    sender.sendAdmitted(msg);
  }

  /** The client has checked the lists of a user without rights. */
  private listError({ request, subject }: Case): Refusal | undefined {
    const { hasRights, permissions, barred } = this.policy;
    if (!hasRights) return undefined;
    const denial = barred.covering(subject);
    if (isOfJetStream(request.subject) ? !denial : permissions.canPublish(subject))
      return undefined;
    if (!isOfJetStream(request.subject) && this.connection.responses?.use(subject))
      return undefined;
    return forbidden(
      denial ? `the subject is denied by ${denial.rule}` : 'no rule allows publishing to it',
    );
  }

  private isRemembered(one: Case): boolean {
    const { nowMs } = this.deliverer;
    const sureMs = this.allowed.get(one.key) ?? -Infinity;
    const isInbox = one.request.reply.startsWith('_INBOX');
    const guessedMs = isInbox ? this.allowed.get(one.key + forInboxes) : undefined;
    const confirmedMs = Math.max(sureMs, guessedMs ?? -Infinity);
    const ageMs = Math.abs(nowMs - confirmedMs);
    if (ageMs >= allowedMs) return false;
    if (ageMs >= renewalMs) void this.connection.watch(this.decideOnce(copyOf(one)));
    else if (one.subject === one.request.subject && confirmedMs === sureMs)
      this.lanes.open(one.subject, one.located, confirmedMs + renewalMs);
    return true;
  }

  private defer(one: Case): void {
    if (this.waiting >= waitingMax) {
      const reason = 'too many requests of this connection wait for their check; try again';
      this.refuse(one, { code: 429, errCode: 0, reason }, one.located.row.form);
      return;
    }
    if (++this.waiting >= waitingPause) this.resume ??= this.connection.reader?.suspend();
    const done = this.decideOnce(one).then((verdict) => this.carryOut(one, verdict));
    void this.connection.watch(done.finally(() => this.endWait()));
  }

  private endWait(): void {
    if (--this.waiting > waitingPause / 2) return;
    this.resume?.();
    this.resume = undefined;
  }

  /** Requests with the same key share one decision. What sets them apart, their reply subject, has been checked. */
  private decideOnce(one: Case): Promise<Allowance | Refusal> {
    const { key, request } = one;
    if (key === '') return this.decideWithFacts(one);
    const shared = `${key} ${request.reply.startsWith('_INBOX')}`;
    let decision = this.deciding.get(shared);
    if (decision === undefined) {
      decision = this.decideWithFacts(one).then((verdict) => {
        this.deciding.delete(shared);
        if (isRefusal(verdict)) {
          if (verdict.code < 500) this.forget(key);
        } else if (verdict.isProvisional !== 'missing') {
          const kept = verdict.isProvisional ? key + forInboxes : key;
          remember(this.allowed, kept, this.connection.host.clock.nowMs());
        }
        return verdict;
      });
      this.deciding.set(shared, decision);
    }
    return decision;
  }

  private async decideWithFacts({ request, located }: Case): Promise<Allowance | Refusal> {
    const facts = new Map<string, Json | undefined>();
    while (facts.size < questionsMax) {
      const verdict = decide(this.policy, request, facts, located);
      if (!isQuestion(verdict)) return verdict;
      const response = await this.questions.ask(verdict.subject, Buffer.from(verdict.body));
      facts.set(keyOf(verdict), response && parseObject(response.payload.toString()));
    }
    return forbidden(`its check needs more than ${questionsMax} requests; use a narrower filter`);
  }

  private forget(key?: string): void {
    if (key === undefined) this.allowed.clear();
    else for (const one of [key, key + forInboxes]) this.allowed.delete(one);
    this.lanes.clear();
  }

  private async carryOut(one: Case, verdict: Allowance | Refusal): Promise<void> {
    const { request, located, subject } = one;
    // A second CONNECT has made it another user's connection.
    if (this.connection.account !== this.account) return;
    if (isRefusal(verdict)) this.refuse(one, verdict, located.row.form);
    else if (verdict.review === undefined) {
      if (located.row.pattern.startsWith('CONSUMER.DELETE.')) this.forget();
      this.deliverer.nowMs = this.connection.host.clock.nowMs();
      this.send(one, verdict.payload ?? request.payload, request.header);
    } else if (request.reply !== '') {
      const { policy, questions } = this;
      const reviewed = { policy, request, place: located.place, subject, questions };
      const outcome = await reviews[verdict.review](reviewed);
      if (outcome === undefined) this.respond(request.reply, statusOf(503, ''));
      else if ('reason' in outcome) this.refuse(one, outcome, located.row.form);
      else this.respond(request.reply, outcome);
    }
  }

  // ---- refusals ----

  private refuse({ request, subject, located }: Refused, refusal: Refusal, form: Form): void {
    const { code, errCode } = refusal;
    const isViolation = code === 403;
    const reason = printable(refusal.reason);
    const text = isViolation ? `permission denied: ${reason}` : reason;
    const canRespond =
      isValidLiteralSubject(request.reply) && !destinationError(this.policy, request.reply);
    if (isViolation) {
      this.log(`Publish Violation - Subject "${printable(subject)}": ${reason}`);
      // Clients that pull in a loop pass over a status that they do not know.
      if (
        !canRespond ||
        form === 'no responders' ||
        located.row.lasts ||
        located.row === unknownRow
      )
        this.sendErr(quotedErrors.publish(subject), reason);
    }
    if (!canRespond) return;
    const error = { code, err_code: errCode, description: utf8FromLatin1(text) };
    const isStatus = form === 'status' && (isViolation || code === 400);
    this.respond(
      request.reply,
      form === 'json'
        ? { header: undefined, payload: Buffer.from(goJson({ error })) }
        : statusOf(isStatus ? code : 503, text),
    );
  }

  /** If another subscriber has taken the message, the delivery counts, and a status would disturb that subscriber. */
  private onWithheld(msg: InboundMsg, why: string): void {
    const [destination, subject, reply] = [msg.destination(), msg.subject(), msg.reply()];
    this.deliverer.afterwards(() => {
      const { connection, account } = this;
      const { isAddressed, isTaken } = receptionOf(connection, destination, subject);
      if (!isAddressed) return;
      this.forget();
      if (!isTaken && reply.startsWith('$JS.ACK.'))
        this.deliverer.publish(account, reply, '', withheldPayload);
      const reason = printable(why);
      if (!this.log(`Subscription Violation - Subject "${printable(destination)}": ${reason}`))
        return;
      this.sendErr(quotedErrors.subscribe(destination, ''), reason);
      if (!isTaken && destination.startsWith('_INBOX'))
        this.respond(destination, statusOf(403, `permission denied: ${reason}`));
    });
  }

  /** A leaf node would take it for a wrong configuration, and disconnect. */
  private sendErr(error: string, reason: string): void {
    if (this.connection.link === null)
      this.connection.sendErr(`${error}: ${utf8FromLatin1(reason)}`);
  }

  /** False if the same line was logged a moment ago. */
  private log(line: string): boolean {
    const { connection } = this;
    if (!connection.host.mayLog(`${connection.id} ${line}`)) return false;
    connection.logError(utf8FromLatin1(line));
    return true;
  }

  private respond(reply: string, { header, payload }: Response): void {
    this.deliverer.publish(this.account, reply, '', payload, header);
  }
}

function isGetBySequence({ subject, request, located }: Case, msg: InboundMsg): boolean {
  const isDirect = located.row.pattern === 'DIRECT.GET.<stream>';
  return isDirect && subject === request.subject && sequenceIn(msg) > 0;
}

function statusOf(code: number, text: string): Response {
  const header = Buffer.from(`${`NATS/1.0 ${code} ${text}`.trimEnd()}\r\n\r\n`, 'latin1');
  return { header, payload: noPayload };
}

/** A reason quotes the request, and goes into a line of the protocol or the log. */
function printable(text: string): string {
  return text.slice(0, reasonBytesMax).replace(/[^ -~\x80-\xff]/g, '?');
}

function copyOf(one: Case): Case {
  const { header, payload } = one.request;
  const copies = { header: header && Buffer.from(header), payload: Buffer.from(payload) };
  return { ...one, request: { ...one.request, ...copies } };
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  if (map.size >= rememberedMax && !map.has(key)) map.delete(map.keys().next().value!);
  map.set(key, value);
}
