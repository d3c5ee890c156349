/** One request while it is being decided: what the checks of the table are given, and the ways in which they end. */
import { inboxTokenMin, isPrivateInbox } from '../auth/rights.ts';
import { countOf, type Json, objectOf, textOf } from '../base/foreign-json.ts';
import { GoDecodeError } from '../base/go-json-decode.ts';
import { decodeRequest, type GoShape, type GoStructValue } from '../base/go-struct-decode.ts';
import { apiError } from '../jetstream/errors/error-table.ts';
import { wireSubject } from '../subject/tokens.ts';
import { isValidSubject } from '../subject/validate.ts';
import type { Policy, Scope } from './policy.ts';

/** All subjects and names are wire strings. */
export interface Request {
  /** As JetStream gets it, after an import. */
  readonly subject: string;
  /** The prefix under which the user reaches the same API. Undefined: the one in the subject. Empty: there is none. */
  readonly api: string | undefined;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  /** Who asks, as the metadata of its readers names it. */
  readonly owner: string;
  /** Undefined where there is no server to ask. */
  readonly here?: Here;
}

/** What the user's server knows without a request. */
export interface Here {
  /** The configuration of a stream in the account's own JetStream. Null if that is not on this server. */
  configOf(stream: string): Json | undefined | null;
  /** The configurations of its streams that listen on subjects of the filter. */
  streamsOn(filter: string): Json[];
  /** No stream can get a message on this subject, because it leaves neither the server nor the account. */
  isOnlyForClients(subject: string): boolean;
  /** A consumer on another server, or an import, listens for this acknowledgement. */
  leadsToConsumer(subject: string): boolean;
  /** Every server of its own JetStream obeys `keepSubjectsKey`. */
  keepsSubjects(): boolean;
}

/** A request of the server itself, whose response a decision depends on. */
export interface Question {
  readonly subject: string;
  readonly body: string;
}

/** The responses so far, by `keyOf` their questions. Undefined: none came. */
export type Facts = ReadonlyMap<string, Json | undefined>;

export const keyOf = ({ subject, body }: Question): string => `${subject} ${body}`;

/** Responses that the user gets only after the server has looked at them; see reviews.ts. */
export type Review = 'message' | 'direct' | 'counter' | 'subjects' | 'streams' | 'consumers';

export interface Allowance {
  /** Empty if nothing but the absence of a denial allows it. */
  readonly rule: string;
  readonly review?: Review;
  /** Replaces the body of the request. */
  readonly payload?: Buffer;
  /** Why no stream may acknowledge this ordinary message. Clients may still respond to it. */
  readonly ackError?: string;
}

export interface Refusal {
  readonly code: number;
  readonly errCode: number;
  readonly reason: string;
}

/** nats-server has no error for this, and its numbers are far below. */
export function forbidden(reason: string): Refusal {
  return { code: 403, errCode: 19403, reason };
}

export function unavailable(what: string): Refusal {
  const { code, errCode } = apiError('JSClusterNotAvail');
  return { code, errCode, reason: `JetStream did not respond about ${what}; try again` };
}

/** The error of a response, as it is. */
export function errorIn(response: Json): Refusal | undefined {
  if (response.error === undefined) return undefined;
  const { code, err_code, description } = objectOf(response.error);
  const reason = wireSubject(textOf(description));
  return { code: countOf(code), errCode: countOf(err_code), reason };
}

/** Ends a check early. */
export class Interruption extends Error {
  readonly outcome: Allowance | Refusal | Question;

  constructor(outcome: Allowance | Refusal | Question) {
    super('the check has ended early');
    this.outcome = outcome;
  }
}

export function refuse(reason: string): never {
  throw new Interruption(forbidden(reason));
}

/** A filter from JSON. One that is missing or invalid counts as matching everything. */
export function filterOf(text: unknown): string {
  const filter = wireSubject(textOf(text));
  return isValidSubject(filter) ? filter : '>';
}

export const usualApi = '$JS.API';

export const isInbox = (subject: string): boolean => subject.startsWith('_INBOX');

/** No stream of a restricted user listens on an inbox with a random token, so only screened subscriptions give it what is sent there. */
export const randomInbox = new RegExp(`^_INBOX[^.]*\\.[^.]{${inboxTokenMin}}`);

export interface Place {
  readonly api: string;
  readonly stream: string;
  readonly consumer: string;
  /** What the `>` of the row's pattern stands for. */
  readonly rest: string;
}

export class Inquiry {
  readonly policy: Policy;
  readonly request: Request;
  readonly place: Place;
  private readonly facts: Facts;

  constructor(policy: Policy, request: Request, place: Place, facts: Facts) {
    this.policy = policy;
    this.request = request;
    this.place = place;
    this.facts = facts;
  }

  /** Undefined for a user without rights, whom only denials restrict. */
  get scope(): Scope | undefined {
    return this.policy.hasRights ? this.policy.scopeOf(this.place.stream) : undefined;
  }

  /** The response to a request below the API's prefix, or undefined if none came. Interrupts if it has not been asked yet. */
  ask(subject: string, body = '', api = this.place.api): Json | undefined {
    if (api === '') return undefined;
    const question = { subject: `${api}.${subject}`, body };
    if (!this.facts.has(keyOf(question))) throw new Interruption(question);
    return this.facts.get(keyOf(question));
  }

  /** The same, but the user gets the error if there is one. */
  learn(subject: string, body = '', api = this.place.api): Json {
    const response = this.ask(subject, body, api);
    const error = response === undefined ? unavailable(subject) : errorIn(response);
    if (error !== undefined) throw new Interruption(error);
    return response!;
  }

  /** Decodes the body as JetStream does, so that both see the same request. */
  decode(shape: GoShape, isStrict = false): GoStructValue {
    try {
      return decodeRequest(this.request.payload, shape, isStrict);
    } catch (error) {
      if (!(error instanceof GoDecodeError)) throw error;
      // JetStream refuses it too, and in its own words.
      if (!this.policy.hasRights) throw new Interruption({ rule: '' });
      const { code, errCode, message } = apiError('JSInvalidJSON', error.message);
      throw new Interruption({ code, errCode, reason: wireSubject(message) });
    }
  }

  /** Refuses unless the server may publish there for the user. */
  checkDestination(what: string, subject: string): void {
    const error = destinationError(this.policy, subject);
    if (error !== undefined) refuse(`${what} "${subject}" ${error}`);
  }
}

/** Those of the mirrors, sources and imports of a leaf node. Clients cannot name them. */
const inboxOfServer = /^(?:\$JSC\.R|\$JS\.[MS]|\$MQTT\.(?:JSA|sub|deliver)|_R_|_GR_)\./;

/** Why the server may not publish there for the user. The user's inboxes are always allowed. */
export function destinationError(policy: Policy, subject: string): string | undefined {
  const { permissions, barred, hasRights } = policy;
  const isForResponses = isInbox(subject) || (!hasRights && inboxOfServer.test(subject));
  if (isForResponses && permissions.canSubscribe(subject)) return undefined;
  const denial = barred.touching(subject);
  if (denial !== undefined) return `is denied by ${denial.rule}`;
  if (!hasRights || isPrivateInbox(subject)) return undefined;
  // JetStream's own subjects never count as allowed by a list.
  if (!/^(?:\$(?:JS|KV|O)|\*|>)(?:\.|$)/.test(subject) && policy.publishable.covering(subject))
    return undefined;
  return 'is neither an inbox of the user nor a subject that the user may publish to';
}
