/**
 * API requests: finds the handler, puts changes into order (requests that only read do not wait for them), answers,
 * counts, and sends the audit advisory. If the streams of the account are not open yet, requests wait for them
 * (account-life.ts), also those that streams and consumers answer themselves.
 *
 * At most `request_queue_limit` requests wait for changes, and `info_queue_limit` for reads. Beyond that, all waiting
 * requests are dropped, and LIMIT_REACHED says how many, as in nats-server. A request that finds no room to wait for
 * the streams is told to try again.
 */

import { Buffer } from 'node:buffer';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { countLeafNodes } from '../../connection/account-members.ts';
import { pacedJobs } from '../../platform/paced-jobs.ts';
import { noteWork } from '../../platform/stall-watch.ts';
import { OffloadedReadError } from '../../store/stream-store.ts';
import { isValidLiteralSubject } from '../../subject/validate.ts';
import { Advisories, advisoryTypes } from '../context/advisories.ts';
import { requiresHigherApiLevel } from '../context/required-api-level.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { LeadershipLost, LeftToSuccessor } from '../errors/leadership-lost.ts';
import { type ApiRequest, apiPrefix } from '../local/api-listener.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import { ApiCall, advisedClient } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import { apiHandlers } from './api-table.ts';
import type { Catalog } from './catalog.ts';
import { changeLineOf } from './change-log.ts';
import { localCatalog } from './local-catalog.ts';
import { RequestPace } from './request-pace.ts';

export const typePrefix = 'io.nats.jetstream.api.v1.';
const defaultQueueLimit = 10_000;
const noPayload = Buffer.alloc(0);

interface Task {
  readonly handler: ApiHandler;
  readonly request: ApiRequest;
  /** Undefined: it has no JetStream. */
  readonly account: JsAccount | undefined;
}

function describe({ subject, account }: ApiRequest): string {
  const quoted = goQuote(Buffer.from(subject.slice(0, 200), 'latin1'));
  return `handling the request ${quoted} of the account ${goQuote(account.name)}`;
}

/** The subjects of handlers have only letters, underscores, dots and wildcards. */
function groupOf(subject: string): string {
  const tokens = subject.replaceAll('.', '\\.').replaceAll('*', '[^.]+');
  return `(${tokens.replace('>', '[^.]+(?:\\.[^.]+)*')})`;
}

export class ApiDispatch {
  readonly pace: RequestPace;
  private readonly js: JetStream;
  private readonly catalog: Catalog;
  /** It has a group for each subject of the handlers, in the order of `handlers`. */
  private readonly subjects: RegExp;
  private readonly handlers: readonly ApiHandler[];
  private waitingChanges = 0;
  private readsUnderWay = 0;
  private lastChange = { line: '', atMs: 0 };

  /** Of two handlers for one subject the first counts. */
  constructor(js: JetStream, catalog = localCatalog, handlers = apiHandlers) {
    this.catalog = catalog;
    this.js = js;
    this.pace = new RequestPace(pacedJobs(js.host.scheduler), js.host.logger);
    this.handlers = handlers.flatMap((handler) => handler.subjects.map(() => handler));
    const groups = handlers.flatMap(({ subjects }) => subjects.map(groupOf));
    this.subjects = new RegExp(`^(?:${groups.join('|')})$`);
  }

  process(request: ApiRequest): void {
    const handler = this.find(request.subject.slice(apiPrefix.length));
    const account = this.js.of(request.account);
    if (account?.life.isComing) {
      // What is no API of ours belongs to somebody else: pull requests, direct gets.
      if (handler === undefined) this.passOn(account, request);
      else this.start(handler, request);
    } else if (handler !== undefined)
      this.pace.admit(request.account.name, request, () => this.start(handler, request));
  }

  /** Answers as the handler would if it threw the error. */
  refuse(handler: ApiHandler, request: ApiRequest, error: ApiError): void {
    const account = this.js.of(request.account);
    this.js.apiInflight++;
    void this.run({ handler, request, account }, this.refusalOf(account) ?? error);
  }

  start(handler: ApiHandler, request: ApiRequest): void {
    const account = this.js.of(request.account);
    this.js.apiInflight++;
    const task = { handler, request, account };
    if (account === undefined || account.life.isClosed) void this.run(task);
    else if (account.life.isComing) this.wait(account, task);
    else if (handler.reads === true) this.startRead(account, task);
    else this.enqueue(account, task);
  }

  /** `subject`: below `$JS.API.`. */
  find(subject: string): ApiHandler | undefined {
    const match = this.subjects.exec(subject);
    return match === null ? undefined : this.handlers[match.indexOf(subject, 1) - 1];
  }

  private startRead({ life }: JsAccount, task: Task): void {
    const limit = Number(this.js.host.options.jetstream.infoQueueLimit) || defaultQueueLimit;
    if (this.readsUnderWay >= limit) {
      this.drop(1);
      return;
    }
    this.readsUnderWay++;
    const read = (): Promise<void> =>
      this.run(task).finally(() => {
        this.readsUnderWay--;
      });
    if (life.changes.readsWait) life.changes.enqueueRead(read);
    else void read();
  }

  private get changesMax(): number {
    return Number(this.js.host.options.jetstream.requestQueueLimit) || defaultQueueLimit;
  }

  /** For changes that wait elsewhere: with so many before it, is a request one too many? Then that is told. */
  dropsBehind(waiting: number): boolean {
    if (waiting < this.changesMax) return false;
    this.js.apiInflight++;
    this.drop(1);
    return true;
  }

  private enqueue({ life }: JsAccount, task: Task): void {
    this.waitingChanges++;
    if (this.waitingChanges >= this.changesMax) {
      this.dropWaiting();
      return;
    }
    const change = (): Promise<void> => {
      this.waitingChanges--;
      return this.run(task);
    };
    life.changes.enqueue(keyOf(task), change, true);
  }

  /** The request that is one too many goes with those that wait. */
  private dropWaiting(): void {
    let count = 1;
    for (const { life } of this.js.accounts.values()) count += life.changes.drop();
    this.waitingChanges = 0;
    this.drop(count);
  }

  // ---- before the account's streams are there ----

  private wait({ life }: JsAccount, task: Task): void {
    const { handler, request } = task;
    const kind = handler.reads === true ? 'read' : 'change';
    const work = () => this.run(task);
    if (life.wait({ bytes: request.payload.length, kind, key: keyOf(task), work })) return;
    void this.run(task, apiError('JSClusterNotAvail'));
  }

  /** For streams and consumers that do not listen yet. */
  private passOn(account: JsAccount, { subject, reply, header, payload }: ApiRequest): void {
    const nobody = (): void => {
      const reported = Buffer.from(`NATS/1.0 503\r\nNats-Subject: ${subject}\r\n\r\n`, 'latin1');
      if (reply !== '') account.publish(reply, noPayload, reported);
    };
    const work = async (): Promise<void> => {
      if (account.life.isClosed) nobody();
      else if (account.publish(subject, payload, header, reply) === 0) nobody();
    };
    const waits = account.life.wait({ bytes: payload.length, kind: 'read', key: undefined, work });
    if (!waits) nobody();
  }

  private drop(count: number): void {
    const { js } = this;
    js.apiInflight -= count;
    js.host.logger.warn(`JetStream API queue limit reached, dropping ${count} requests`);
    js.host.publishSystem('$JS.EVENT.ADVISORY.API.LIMIT_REACHED', () => ({
      ...js.typed(advisoryTypes.apiLimitReached),
      server: js.host.serverName,
      domain: js.domain === '' ? undefined : js.domain,
      dropped: count,
    }));
  }

  // ---- one request ----

  /** `refusal`: it is only answered. */
  private async run(task: Task, refusal?: ApiError): Promise<void> {
    noteWork(() => describe(task.request));
    try {
      await this.respond(task, refusal);
    } catch (error) {
      this.js.host.logger.error(
        `JetStream API request on "${task.request.subject}" failed: ${(error as Error).stack}`,
      );
    } finally {
      this.js.apiInflight--;
    }
  }

  private async respond(task: Task, refusal: ApiError | undefined): Promise<void> {
    const { js } = this;
    const { handler, request, account } = task;
    const call = new ApiCall(js, account, request);
    let members: object | undefined;
    let failed = false;
    let begun = false;
    try {
      handler.before?.(call);
      if (requiresHigherApiLevel(request.header)) throw apiError('JSRequiredApiLevel');
      if (this.isLeftToLeafNodes(task)) return;
      const refused = refusal ?? this.refusalOf(account);
      if (refused !== undefined) throw refused;
      begun = true;
      const line = changeLineOf(handler, call, this.catalog);
      members = await handler.handle(call, this.catalog);
      if (line !== undefined && !(members && 'error' in members)) this.logChange(line);
    } catch (error) {
      if (error instanceof LeftToSuccessor) this.repeat(request);
      if (error instanceof LeadershipLost) return;
      failed = true;
      // Streams that go with their account are not missing.
      const ended = begun && handler.reads === true ? this.refusalOf(account) : undefined;
      members = {
        error: (ended ?? this.toApiError(error, request)).body(),
        ...handler.whenFailed,
      };
    }
    if (members === undefined) return;
    const unseen = !failed && call.unseen;
    if (!unseen) this.count(account, failed);
    const json = goJson({ type: typePrefix + (call.type ?? handler.type), ...members });
    this.send(request, json, call.responseHeader);
    if (!unseen) this.audit(request, json);
    call.afterwards?.();
  }

  /** A client that empties a bucket purges once for each key. */
  private logChange(line: string): void {
    const { logger, clock } = this.js.host;
    const nowMs = clock.monotonicMs();
    if (line === this.lastChange.line && nowMs - this.lastChange.atMs < 1000) return;
    this.lastChange = { line, atMs: nowMs };
    logger.notice(line);
  }

  /** Sends a request to all servers again, with its sender and reply subject. During a handover it waits in the hold. */
  private repeat({ subject, reply, payload, header }: ApiRequest): void {
    const { deliverer, systemAccount } = this.js.host;
    deliverer.publish(systemAccount, subject, reply, payload, header);
  }

  /** An account without JetStream may have it on a leaf node. A refusal would overtake the response from there. */
  private isLeftToLeafNodes({ account, request }: Task): boolean {
    if (account !== undefined && !account.life.isClosed) return false;
    if (account !== undefined && this.js.closing) return false;
    // In a cluster, the system account stands in for an account that this server does not know.
    if (request.client !== undefined && request.account === this.js.host.systemAccount)
      return false;
    return countLeafNodes(request.account) > 0;
  }

  /** Why nothing can be asked of the account; undefined: it can. */
  private refusalOf(account: JsAccount | undefined): ApiError | undefined {
    const { closing, host } = this.js;
    if (closing)
      return apiError(host.options.jetstream.enabled ? 'JSClusterNotAvail' : 'JSNotEnabled');
    const enabled = account !== undefined && !account.life.isClosed;
    return enabled ? undefined : apiError('JSNotEnabledForAccount');
  }

  /** An answer that no handler gives; `type` without what all types begin with. */
  reply(request: ApiRequest, type: string, members: object, header?: Buffer): void {
    const json = goJson({ type: typePrefix + type, ...members });
    this.send(request, json, header);
    this.audit(request, json);
  }

  private send(
    { account, client, reply }: ApiRequest,
    json: string,
    header: Buffer | undefined,
  ): void {
    const { deliverer, systemAccount } = this.js.host;
    if (!isValidLiteralSubject(reply)) return;
    const where = client === undefined ? account : systemAccount;
    deliverer.publish(where, reply, '', Buffer.from(json), header);
  }

  /** Nothing is counted in an account without JetStream. */
  count(account: JsAccount | undefined, failed: boolean): void {
    if (account === undefined) return;
    for (const counted of [this.js, account]) {
      counted.apiTotal++;
      if (failed) counted.apiErrors++;
    }
  }

  /** What is no API error is a failing disk, or a fault of ours; both are logged. */
  private toApiError(error: unknown, request: ApiRequest): ApiError {
    if (error instanceof ApiError) return error;
    if (error instanceof OffloadedReadError) {
      const { code, errCode, message } = apiError('JSClusterNotAvail');
      return new ApiError(
        code,
        errCode,
        `${message}: message ${error.sequence} is offloaded, and cannot be read now`,
      );
    }
    const { message, stack } = error as Error;
    this.js.host.logger.error(`JetStream API request on "${request.subject}": ${stack ?? message}`);
    return apiError('JSStreamGeneralError', message);
  }

  /** nats-server knows nothing of who asks in the system account; that is `null` or empty. */
  private auditedClient(request: ApiRequest, response: string): object | null | undefined {
    const { js } = this;
    if (request.account !== js.host.systemAccount || request.client !== undefined)
      return advisedClient(js, request);
    return response.startsWith(`{"type":"${typePrefix}system_response"`) ? null : {};
  }

  private audit(request: ApiRequest, response: string): void {
    const { js } = this;
    const { account, subject, payload } = request;
    new Advisories(js, account).publish('$JS.EVENT.ADVISORY.API', advisoryTypes.apiAudit, () => ({
      server: js.host.serverName,
      client: this.auditedClient(request, response),
      subject: utf8FromLatin1(subject),
      request: payload.length === 0 ? undefined : payload.utf8Slice(),
      response,
    }));
  }
}

function keyOf({ handler, request }: Task): string | undefined {
  return handler.alongside?.(request.subject.slice(apiPrefix.length).split('.'), request.payload);
}
