/**
 * Hot: applies `decide` to what one connection publishes, on the server that it is connected to. Budget: a message that is not for JetStream,
 * or that fits a lane, allocates nothing.
 *
 * A request that depends on a stream or consumer waits while the server asks about them. Other messages of the connection pass it, but
 * none passes a rollup. The allowance of pulls and acknowledgements is remembered.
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
import { headerNames, headers } from '../jetstream/stream/header-scan.ts';
import type { SubscriptionFilter } from '../subject/subscription.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { quotedErrors } from '../wire/protocol-errors.ts';
import { decide, isQuestion, isRefusal, type Located, locate, noFacts } from './decide.ts';
import { DeliveryScreen, revealError } from './delivery-screen.ts';
import { renamedToJetStream, resolveImport } from './imported-api.ts';
import {
  type Allowance,
  destinationError,
  forbidden,
  type Here,
  isInbox,
  keyOf,
  type Refusal,
  type Request,
} from './inquiry.ts';
import { asksForSequence, Lanes } from './lanes.ts';
import { Policy, policyOf } from './policy.ts';
import { hasOrders } from './publish-checks.ts';
import { Questions, type Response } from './questions.ts';
import { hereOf, type JsOf, receptionOf } from './receivers.ts';
import type { Form } from './request-table.ts';
import { reviews, withoutDenied } from './reviews.ts';
import type { SubjectSet } from './subject-set.ts';

/** How long the allowance of pulls and acknowledgements is remembered. */
export const allowedMs = 60_000;
/** The connection is not read while so many of its messages wait. Beyond the maximum, which only HTTP can reach, they are refused. */
export const waitingPause = 64;
export const waitingMax = 4096;
export const questionsMax = 256;
const rememberedMax = 4096;
const reasonBytesMax = 600;
const dollar = 0x24;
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
  /** Names the allowance of a row that lasts, and is empty for the others. Its first line names that of acknowledgements. */
  readonly key: string;
}

/** Null if the user's permissions need no guard. */
export function guardOf(connection: Connection, deliverer: Deliverer, js: JsOf): Guard | null {
  const { permissions, link, account, host } = connection;
  // Such a leaf node is a member, and holds the streams itself.
  if (permissions === undefined || (link !== null && account === host.systemAccount)) return null;
  const policy = link === null ? policyOf(permissions) : new Policy(permissions, true);
  if (!policy.hasRights && policy.denied.isEmpty && policy.barred.isEmpty) return null;
  return new ConnectionGuard(connection, deliverer, policy, hereOf(deliverer, account, js));
}

const questionsByAccount = new WeakMap<Account, Questions>();

class ConnectionGuard implements Guard {
  private readonly connection: Connection;
  private readonly account: Account;
  private readonly deliverer: Deliverer;
  private readonly policy: Policy;
  private readonly here: Here;
  private lanes: Lanes;
  private readonly questions: Questions;
  /** When each lasting allowance was last confirmed. */
  private readonly allowed = new Map<string, number>();
  private readonly deciding = new Map<string, Promise<Allowance | Refusal>>();
  /** The prefix under which each stream was last reached. An acknowledgement does not tell it. */
  private readonly prefixes = new Map<string, string>();
  private waiting = 0;
  /** The messages behind one that waits, and that a stream must get first. */
  private behind: Case[] | undefined = undefined;
  private resume: (() => void) | undefined = undefined;
  private imports: readonly unknown[] = [];
  private importCount = 0;
  private renamed: SubjectSet | undefined = undefined;

  constructor(connection: Connection, deliverer: Deliverer, policy: Policy, here: Here) {
    this.connection = connection;
    this.account = connection.account;
    this.deliverer = deliverer;
    this.policy = policy;
    this.here = here;
    this.lanes = new Lanes(policy);
    const { host, account } = connection;
    this.questions = questionsByAccount.get(account) ?? new Questions(host, deliverer, account);
    questionsByAccount.set(account, this.questions);
  }

  admits(msg: InboundMsg, sender: GuardedSender): boolean {
    const { buffer, subjectStart, subjectEnd, payloadStart, headerSize } = msg;
    const isRenamed = this.isRenamed(buffer, subjectStart, subjectEnd);
    if (this.behind !== undefined) {
      this.behind.push(copyOf(this.caseOf(msg, sender, isRenamed)));
      this.countWaits(1);
      return false;
    }
    if (headerSize <= 0 || !hasOrders(buffer, payloadStart, payloadStart + headerSize)) {
      if (buffer[subjectStart] === dollar) {
        if (this.lanes.find(msg, this.deliverer.nowMs) !== undefined) return true;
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
    const { owner, policy, here } = this;
    const request = { ...resolved, reply, header: undefined, payload, owner, here };
    const verdict = decide(policy, request, noFacts);
    if (isRefusal(verdict) || isQuestion(verdict) || verdict.review || verdict.payload)
      return false;
    return policy.hasRights ? !policy.barred.covering(subject) : undefined;
  }

  withholds(msg: InboundMsg): boolean {
    const { hidden } = this.policy;
    const { buffer, subjectStart, subjectEnd, toStart, toEnd } = msg;
    // The session of a device checks the topic of a stored message, and settles one that is withheld.
    const isOfSession = toStart !== toEnd && this.connection.link === null;
    const why =
      toStart !== toEnd && !isOfSession && hidden.matchesBytes(buffer, subjectStart, subjectEnd)
        ? `is denied by ${hidden.touching(msg.subject())?.rule}`
        : revealError(this.policy, msg);
    if (why !== undefined && !isOfSession) this.onWithheld(msg, why);
    return why !== undefined;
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

  private isRenamed(buffer: Buffer, start: number, end: number): boolean {
    const { serviceImports } = this.account;
    if (serviceImports !== this.imports || serviceImports.length !== this.importCount) {
      this.imports = serviceImports;
      this.importCount = serviceImports.length;
      this.renamed = renamedToJetStream(this.account);
      this.forget();
    }
    return this.renamed?.matchesBytes(buffer, start, end) === true;
  }

  /** Its buffers are still those of the message. */
  private caseOf(msg: InboundMsg, sender: GuardedSender, isRenamed: boolean): Case {
    const subject = msg.subject();
    const resolved = isRenamed ? resolveImport(this.account, subject) : { subject, api: undefined };
    const [reply, header, payload] = [msg.reply(), msg.header(), msg.payload()];
    const request = { ...resolved, reply, header, payload, owner: this.owner, here: this.here };
    let located = locate(request);
    const { row, place } = located;
    if (row.pattern.startsWith('$JS.')) {
      const api = this.prefixes.get(place.stream) ?? place.api;
      located = { row, place: { ...place, api } };
    } else if (row.pattern.startsWith('CONSUMER.'))
      remember(this.prefixes, place.stream, place.api);
    const { api, stream, consumer } = located.place;
    const pull = row.form === 'status' ? `\n${row.pattern} ${isInbox(request.reply)}` : '';
    const key = row.lasts ? `${api} ${stream} ${consumer}${pull}` : '';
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
    const { nowMs } = this.deliverer;
    const sinceMs = isQuestion(verdict) ? (this.allowed.get(key) ?? -Infinity) : nowMs;
    const allowance = isQuestion(verdict) ? undefined : verdict;
    if (allowance?.ackError !== undefined) return this.admitsWithoutAck(one, allowance.ackError);
    if (Math.abs(nowMs - sinceMs) >= allowedMs || allowance?.review || allowance?.payload) {
      this.defer(copyOf(one), allowance);
      return false;
    }
    const isTypical = located.row.pattern !== 'DIRECT.GET.<stream>' || asksForSequence(msg);
    if (isTypical && subject === request.subject)
      this.lanes.open(subject, located, key === '' ? Infinity : sinceMs + allowedMs);
    return true;
  }

  /** Streams in other accounts and domains are not known here. A header keeps those from acknowledging. */
  private admitsWithoutAck(one: Case, ackError: string): boolean {
    const { subject, request } = one;
    if (this.here.isOnlyForClients(subject)) return true;
    if (this.here.streamsOn(subject).length > 0)
      this.refuse(one, forbidden(ackError), 'no responders');
    else {
      const name = headerNames[headers.noAck]!;
      const header = withHeader(request.header, name, utf8FromLatin1(request.reply));
      this.send(one, msgOf(one, request.payload, header));
    }
    return false;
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

  /** With a verdict, the request is on its way when this returns, and only its response is awaited. */
  private defer(one: Case, verdict?: Allowance): void {
    if (this.waiting >= waitingMax) {
      const reason = 'too many requests of this connection wait for their check; try again';
      this.refuse(one, { code: 429, errCode: 0, reason }, one.located.row.form);
      return;
    }
    this.countWaits(1);
    const isMessage = /^(?:>|\$(?:KV|O|JS)\.>)$/.test(one.located.row.pattern);
    if (verdict === undefined && isMessage) this.behind = [];
    const act = (decided: Allowance | Refusal): Promise<void> => {
      const carried = this.carryOut(one, decided);
      if (isMessage) this.admitBehind();
      return carried;
    };
    const done = verdict ? this.carryOut(one, verdict) : this.decideOnce(one).then(act);
    void this.connection.watch(done.finally(() => this.countWaits(-1)));
  }

  private admitBehind(): void {
    const cases = this.behind ?? [];
    this.behind = undefined;
    while (cases.length > 0 && this.behind === undefined) {
      const one = cases.shift()!;
      const msg = msgOf(one);
      const isSameUser = this.connection.account === this.account;
      if (isSameUser && this.admits(msg, one.sender)) this.send(one, msg);
      this.countWaits(-1);
    }
    if (cases.length > 0) this.behind = cases;
  }

  private countWaits(change: number): void {
    this.waiting += change;
    if (this.waiting >= waitingPause) this.resume ??= this.connection.reader?.suspend();
    if (this.waiting > waitingPause / 2) return;
    this.resume?.();
    this.resume = undefined;
  }

  /** Requests with the same key share one decision. What sets them apart, their reply subject, has been checked. */
  private decideOnce(one: Case): Promise<Allowance | Refusal> {
    const { key } = one;
    if (key === '') return this.decideWithFacts(one);
    return this.deciding.getOrInsertComputed(key, () =>
      this.decideWithFacts(one).finally(() => this.deciding.delete(key)),
    );
  }

  private async decideWithFacts({ request, located, key }: Case): Promise<Allowance | Refusal> {
    const facts = new Map<string, Json | undefined>();
    while (facts.size < questionsMax) {
      const verdict = decide(this.policy, request, facts, located);
      if (key !== '' && 'rule' in verdict) {
        // A pull whose questions were all answered also allows its acknowledgements.
        const isSure = facts.values().every((fact) => fact?.config);
        for (const one of isSure ? [key, key.split('\n')[0]!] : [key])
          remember(this.allowed, one, this.connection.host.clock.nowMs());
      }
      if (!isQuestion(verdict)) return verdict;
      // The prefixes of domains are mappings.
      const { mappings } = this.account;
      const mapped = mappings?.match(verdict.subject, this.connection.host.clusterName);
      const body = Buffer.from(verdict.body);
      const response = await this.questions.ask(mapped ?? verdict.subject, body);
      facts.set(keyOf(verdict), response && parseObject(response.payload.toString()));
    }
    return forbidden(`its check needs more than ${questionsMax} requests; use a narrower filter`);
  }

  private forget(): void {
    this.allowed.clear();
    this.lanes = new Lanes(this.policy);
  }

  private async carryOut(one: Case, verdict: Allowance | Refusal): Promise<void> {
    const { request, located, subject } = one;
    // A second CONNECT has made it another user's connection.
    if (this.connection.account !== this.account) return;
    if (isRefusal(verdict)) this.refuse(one, verdict, located.row.form);
    else if (verdict.review === undefined) {
      if (located.row.pattern.startsWith('CONSUMER.DELETE.')) this.forget();
      this.deliverer.nowMs = this.connection.host.clock.nowMs();
      if (verdict.ackError === undefined || this.admitsWithoutAck(one, verdict.ackError))
        this.send(one, msgOf(one, verdict.payload));
    } else if (request.reply !== '') {
      const { policy, questions } = this;
      const respond = (response: Response): void => this.respond(request.reply, response);
      const reviewed = { policy, request, place: located.place, subject, questions, respond };
      const outcome = await reviews[verdict.review](reviewed);
      if (outcome === undefined) respond(statusOf(`503\r\nNats-Subject: ${subject}`));
      else if ('reason' in outcome) this.refuse(one, outcome, located.row.form);
      else respond(outcome);
    }
  }

  /** A reload may have given the connection another guard while the message waited. */
  private send({ sender }: Case, msg: InboundMsg): void {
    const { guard } = this.connection;
    if (guard === this || guard === null || guard.admits(msg, sender)) sender.sendAdmitted(msg);
  }

  // ---- refusals ----

  private refuse({ request, subject, located: { row } }: Case, refusal: Refusal, form: Form): void {
    const reason = printable(refusal.reason);
    const canRespond =
      isValidLiteralSubject(request.reply) && !destinationError(this.policy, request.reply);
    if (refusal.code === 403) {
      this.log(`Publish Violation - Subject "${printable(subject)}": ${reason}`);
      // Clients that pull in a loop pass over a status that they do not know.
      const isPull = row.lasts && form === 'status';
      const subs = isPull && canRespond ? receptionOf(this.connection, request.reply).own : [];
      if (subs.length > 0) this.endReaders(subs, reason);
      else if (!canRespond || form === 'no responders' || row.lasts || row.pattern === '$JS.>')
        this.sendErr(quotedErrors.publish(subject), reason);
    }
    if (canRespond) this.respond(request.reply, responseFor(refusal, form));
  }

  /** Clients find the subscription by its subject and queue group, and give the error to whoever reads from it. */
  private endReaders(subs: readonly { subject: string; queue: string }[], reason: string): void {
    for (const { subject, queue } of subs)
      this.sendErr(quotedErrors.subscribe(subject, queue), reason);
  }

  /** If another subscriber has taken the message, the delivery counts, and a status would disturb that subscriber. */
  private onWithheld(msg: InboundMsg, why: string): void {
    const [destination, subject, reply] = [msg.destination(), msg.subject(), msg.reply()];
    if (reply === '') this.replace(destination, msg, why);
    if (reply === '' || msg.toEnd === msg.toStart) return;
    this.deliverer.afterwards(() => {
      const { connection, account } = this;
      const { own, isTaken } = receptionOf(connection, destination, subject);
      if (connection.link !== null && own.length === 0) return;
      this.forget();
      if (!isTaken && reply.startsWith('$JS.ACK.'))
        this.deliverer.publish(account, reply, '', withheldPayload);
      const reason = printable(`a consumer has sent a message that ${why}`);
      if (!this.log(`Subscription Violation - Subject "${printable(destination)}": ${reason}`))
        return;
      this.endReaders(own.length > 0 ? own : [{ subject: destination, queue: '' }], reason);
      if (!isTaken && isInbox(destination))
        this.respond(destination, responseFor(forbidden(reason), 'status'));
    });
  }

  /** The user gets what it may see of a withheld response, unless the response is for somebody else. */
  private replace(destination: string, msg: InboundMsg, why: string): void {
    const [reason, left] = [`the message ${why}`, withoutDenied(this.policy, msg.payload())];
    const form = msg.headerSize > 0 || msg.toEnd > msg.toStart ? 'status' : 'json';
    this.deliverer.afterwards(() => {
      if (destination.startsWith('$') || !receptionOf(this.connection, destination).isAlone) return;
      if (left === undefined) this.log(`Subscription Violation - a response: ${printable(reason)}`);
      this.respond(destination, left ?? responseFor(forbidden(reason), form));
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

function msgOf(one: Case, payload = one.request.payload, header = one.request.header): InboundMsg {
  const { subject, request, queues } = one;
  const msg = buildMsg(subject, request.reply, payload, header);
  if (queues.length > 0) msg.queueNames = queues;
  return msg;
}

function responseFor({ code, errCode, reason }: Refusal, form: Form): Response {
  const text = `${code === 403 ? 'permission denied: ' : ''}${printable(reason)}`;
  const error = { code, err_code: errCode, description: utf8FromLatin1(text) };
  if (form === 'json') return { header: undefined, payload: Buffer.from(goJson({ error })) };
  const status = form === 'status' && (code === 403 || code === 400) ? code : 503;
  return statusOf(`${status} ${text}`.trimEnd());
}

function statusOf(lines: string): Response {
  return { header: Buffer.from(`NATS/1.0 ${lines}\r\n\r\n`, 'latin1'), payload: Buffer.alloc(0) };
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
