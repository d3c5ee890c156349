/**
 * Requests whose responses may hold more than the user may see. The server sends them itself, and gives the user what is left of the
 * response. So the unchecked response never travels to a subject of the user's choice.
 */
import { countOf, type Json, listOf, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { goJson, JsonText } from '../base/go-json.ts';
import { GoDecodeError } from '../base/go-json-decode.ts';
import { decodeRequest, type GoShape } from '../base/go-struct-decode.ts';
import {
  JsonNumber,
  JsonObject,
  type JsonTree,
  JsonTreeError,
  parseJsonTree,
} from '../base/json-tree.ts';
import { shapes } from '../jetstream/api/request-shapes.ts';
import type { StoredMsg } from '../store/stored-msg.ts';
import { wireSubject } from '../subject/tokens.ts';
import { ownerOf } from './consumer-checks.ts';
import {
  errorIn,
  forbidden,
  type Place,
  type Refusal,
  type Request,
  type Review,
  unavailable,
} from './inquiry.ts';
import type { Policy } from './policy.ts';
import { directGetPrefix, factsPrefix, type Questions, type Response } from './questions.ts';

export interface Reviewed {
  readonly policy: Policy;
  readonly request: Request;
  readonly place: Place;
  /** As the user has published it. */
  readonly subject: string;
  readonly questions: Questions;
}

/** Undefined: nobody has responded. */
type Outcome = Response | Refusal | undefined;

export const pagesMax = 256;
const subjectLine = '\r\nNats-Subject: ';

export const reviews: Readonly<Record<Review, (reviewed: Reviewed) => Promise<Outcome>>> = {
  message: (reviewed) => reviewMessage(reviewed, false),
  'direct message': (reviewed) => reviewMessage(reviewed, true),
  subjects: reviewSubjects,
  'stream names': (reviewed) => reviewStreams(reviewed, textOf),
  'stream infos': (reviewed) =>
    reviewStreams(reviewed, (info) => textOf(objectOf(objectOf(info).config).name)),
  'consumer names': (reviewed) => reviewConsumers(reviewed, 'names'),
  'consumer infos': (reviewed) => reviewConsumers(reviewed, 'list'),
};

/** The stored subject in the response to STREAM.MSG.GET. Undefined if that has no message. */
export function subjectInPayload({ payload }: Response): string | undefined {
  const message = parseObject(payload.toString())?.message;
  return message === undefined ? undefined : wireSubject(textOf(objectOf(message).subject));
}

/** The same for a direct get. The server's line comes after those that were stored. */
export function subjectInHeader({ header }: Response): string | undefined {
  const block = header?.latin1Slice() ?? '';
  const at = block.lastIndexOf(subjectLine);
  if (at < 0 || !block.includes('\r\nNats-Sequence: ')) return undefined;
  return block.slice(at + subjectLine.length, block.indexOf('\r\n', at + 2));
}

/** Hot: why the user may not read a message of the stream. The text does not name the subject. */
export function storedError(
  policy: Policy,
  stream: string,
  { buffer, subjectStart, subjectEnd }: Pick<StoredMsg, 'buffer' | 'subjectStart' | 'subjectEnd'>,
): string | undefined {
  if (policy.hidden.matchesBytes(buffer, subjectStart, subjectEnd)) {
    const subject = buffer.latin1Slice(subjectStart, subjectEnd);
    return `the message is denied by ${policy.hidden.touching(subject)?.rule ?? 'a rule'}`;
  }
  if (
    !policy.hasRights ||
    policy.scopeOf(stream).reads.matchesBytes(buffer, subjectStart, subjectEnd)
  )
    return undefined;
  return `no right on the stream "${stream}" covers the subject of the message`;
}

function readError({ policy, place }: Reviewed, subject: string): string | undefined {
  const buffer = Buffer.from(subject, 'latin1');
  return storedError(policy, place.stream, { buffer, subjectStart: 0, subjectEnd: buffer.length });
}

async function reviewMessage(reviewed: Reviewed, isDirect: boolean): Promise<Outcome> {
  const { questions, request } = reviewed;
  const prefix = isDirect ? directGetPrefix : factsPrefix;
  const response = await questions.ask(reviewed.subject, request.payload, request.header, prefix);
  if (response === undefined) return undefined;
  const subject = isDirect ? subjectInHeader(response) : subjectInPayload(response);
  if (subject === undefined) {
    const isError = response.payload.length === 0 || !isDirect;
    return isError ? response : forbidden('the response does not tell the subject of its message');
  }
  const error = readError(reviewed, subject);
  return error === undefined ? response : forbidden(error);
}

async function reviewSubjects(reviewed: Reviewed): Promise<Outcome> {
  const asked = bodyOf(reviewed, shapes.info);
  const info = await askExactly(reviewed, reviewed.subject, { ...asked, offset: 0 });
  if (info === undefined || info.error !== undefined) return info && responseOf(info);
  const state = objectOf(info.state);
  const all = Object.entries(objectOf(state.subjects));
  if (countOf(info.total) > all.length)
    return forbidden('too many subjects match to check them all; use a narrower filter');
  const shown = all.filter(([subject]) => readError(reviewed, wireSubject(subject)) === undefined);
  const offset = offsetIn(asked, shown.length);
  const page = shown.slice(offset);
  state.subjects = page.length === 0 ? undefined : new Map(page);
  return responseOf({ ...info, total: shown.length, offset });
}

function reviewStreams(reviewed: Reviewed, nameOf: (item: unknown) => string): Promise<Outcome> {
  const isNamed = (name: string): boolean =>
    reviewed.policy.scopeOf(wireSubject(name)).sees !== undefined;
  const list = { key: 'streams', isNamed, isShown: (item: unknown) => isNamed(nameOf(item)) };
  return reviewList(reviewed, reviewed.subject, list, (page) => page);
}

/** Only the infos tell whose a consumer is. */
function reviewConsumers(reviewed: Reviewed, kind: 'names' | 'list'): Promise<Outcome> {
  const { policy, place, request } = reviewed;
  const isNamed = (name: string): boolean =>
    policy.scopeOf(place.stream).works(wireSubject(name)) !== undefined;
  const nameOf = (info: unknown): string => textOf(objectOf(info).name);
  const isShown = (info: unknown): boolean =>
    isNamed(nameOf(info)) || ownerOf(objectOf(info)) === request.owner;
  const asNames = ({ total, offset, limit, consumers }: Json): Json => {
    const type = 'io.nats.jetstream.api.v1.consumer_names_response';
    return { type, total, offset, limit, consumers: listOf(consumers).map(nameOf) };
  };
  const subject = `${place.api}.CONSUMER.LIST.${place.stream}`;
  const list = { key: 'consumers', isNamed, isShown };
  return reviewList(reviewed, subject, list, kind === 'names' ? asNames : (page) => page);
}

interface List {
  readonly key: string;
  readonly isShown: (item: unknown) => boolean;
  /** For those that are missing or offline, and so have no info. */
  readonly isNamed: (name: string) => boolean;
}

/** Reads all pages, because the user's offsets count only what it may see. */
async function reviewList(
  reviewed: Reviewed,
  subject: string,
  { key, isShown, isNamed }: List,
  finish: (page: Json) => Json,
): Promise<Outcome> {
  const asked = bodyOf(reviewed, key === 'streams' ? shapes.names : shapes.consumers);
  const shown: unknown[] = [];
  const missing: string[] = [];
  const offline = new Map<string, unknown>();
  for (let pages = 0, from = 0; pages < pagesMax; pages++) {
    const page = await askExactly(reviewed, subject, { ...asked, offset: from });
    if (page === undefined) return unavailable('the list');
    const error = errorIn(page);
    if (error !== undefined) return error;
    shown.push(...listOf(page[key]).filter(isShown));
    missing.push(...listOf(page.missing).map(textOf).filter(isNamed));
    for (const [name, reason] of Object.entries(objectOf(page.offline)))
      if (isNamed(name)) offline.set(name, reason);
    const limit = countOf(page.limit);
    from += limit;
    if (limit > 0 && from < countOf(page.total)) continue;
    const offset = offsetIn(asked, shown.length);
    return responseOf(
      finish({
        type: page.type,
        total: shown.length,
        offset,
        limit,
        [key]: shown.slice(offset, offset + limit),
        missing: missing.length === 0 ? undefined : missing,
        offline: offline.size === 0 ? undefined : offline,
      }),
    );
  }
  return forbidden(`the list has more than ${pagesMax} pages, which is too long to check`);
}

function bodyOf({ request }: Reviewed, shape: GoShape): Json {
  try {
    return decodeRequest(request.payload, shape, false);
  } catch (error) {
    if (error instanceof GoDecodeError) return {};
    throw error;
  }
}

const offsetIn = ({ offset }: Json, count: number): number =>
  Math.min(Math.max(0, Number(offset ?? 0)), count);

const responseOf = (json: Json): Response => ({
  header: undefined,
  payload: Buffer.from(goJson(json)),
});

/** Numbers of 64 bits keep their digits. */
async function askExactly(
  { questions }: Reviewed,
  subject: string,
  body: Json,
): Promise<Json | undefined> {
  const response = await questions.ask(subject, Buffer.from(goJson(body)));
  try {
    return response && objectOf(plainOf(parseJsonTree(response.payload), 0));
  } catch (error) {
    if (error instanceof JsonTreeError) return undefined;
    throw error;
  }
}

const nestingMax = 32;

function plainOf(tree: JsonTree, depth: number): unknown {
  if (depth > nestingMax) return null;
  if (tree instanceof JsonNumber)
    return tree.text.length < 16 ? Number(tree.text) : new JsonText(tree.text);
  if (Array.isArray(tree)) return tree.map((item) => plainOf(item, depth + 1));
  if (!(tree instanceof JsonObject)) return tree;
  return Object.fromEntries(tree.members.map(([name, value]) => [name, plainOf(value, depth + 1)]));
}
