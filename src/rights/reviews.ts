/**
 * Requests whose responses cannot be left to the screen. The server sends them itself, and gives the user what is left of the
 * response. So the unchecked response never travels to a subject of the user's choice.
 */
import { countOf, type Json, listOf, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { goJson, JsonText } from '../base/go-json.ts';
import { decodeDirectRequest } from '../jetstream/stream/direct/direct-request.ts';
import { wireSubject } from '../subject/tokens.ts';
import { ownerOf } from './consumer-checks.ts';
import { forbidden, type Place, type Refusal, type Request, unavailable } from './inquiry.ts';
import type { Policy } from './policy.ts';
import { directGetPrefix, type Questions, type Response } from './questions.ts';
import { revealedBy, subjectsInHeader } from './revealed.ts';

export interface Reviewed {
  readonly policy: Policy;
  readonly request: Request;
  readonly place: Place;
  /** As the user has published it. */
  readonly subject: string;
  readonly questions: Questions;
  /** Sends a response that is not the last one. */
  readonly respond: (response: Response) => void;
}

/** Undefined: nobody has responded. */
type Outcome = Response | Refusal | undefined;

export const pagesMax = 256;

export const reviews = { message, direct, counter, subjects, streams, consumers };

function mayRead(policy: Policy, stream: string, subject: string): boolean {
  if (policy.hidden.matching(subject)) return false;
  return !policy.hasRights || policy.scopeOf(stream).reads.matching(subject) !== undefined;
}

/** A refusal does not name the subject. */
function checked({ policy, place }: Reviewed, got: Response, subject: string): Response | Refusal {
  const denial = revealedBy(policy, got);
  if (denial !== undefined) return forbidden(`the message is denied by ${denial.rule}`);
  if (mayRead(policy, place.stream, subject)) return got;
  return forbidden(`no right on the stream "${place.stream}" covers the subject of the message`);
}

async function message(reviewed: Reviewed): Promise<Outcome> {
  const { questions, request, subject } = reviewed;
  const got = await questions.ask(subject, request.payload, request.header);
  const found = got && parseObject(got.payload.toString())?.message;
  return found ? checked(reviewed, got!, wireSubject(textOf(objectOf(found).subject))) : got;
}

/** It asks with headers, which tell the subjects, also if the user wants none. A batch ends with a status. */
async function direct(reviewed: Reviewed): Promise<Outcome> {
  const { questions, request, subject, respond } = reviewed;
  const { noHeaders, batch = 0, multiLast = [] } = decodeDirectRequest(request.payload) ?? {};
  const dropsHeaders = noHeaders === true && multiLast.length === 0;
  const body = request.payload.latin1Slice().replace(/\}\s*$/, ',"no_hdr":false}');
  const payload = dropsHeaders ? Buffer.from(body, 'latin1') : request.payload;
  let outcome: Outcome;
  let sent = 0;
  const last = await questions.ask(subject, payload, request.header, directGetPrefix, (got) => {
    const stored = subjectsInHeader(got.header).at(-1);
    if (stored !== undefined) outcome = checked(reviewed, got, stored);
    else outcome = got.payload.length === 0 ? got : forbidden('the response tells no subject');
    if (stored === undefined || 'reason' in outcome) return false;
    if (dropsHeaders) outcome = { header: undefined, payload: got.payload };
    if (batch === 0 && multiLast.length === 0) return false;
    respond(outcome);
    sent++;
    return true;
  });
  if (!dropsHeaders || last?.header === undefined || outcome !== last) return last && outcome;
  // A batch without headers does not count its messages off.
  const end = last.header.latin1Slice().replace(/(?<=Num-Pending: )\d+/, (n) => `${+n + sent}`);
  return { ...last, header: Buffer.from(end, 'latin1') };
}

/** A stream in another JetStream is known only from its acknowledgement. */
async function counter({ policy, questions, request, subject }: Reviewed): Promise<Outcome> {
  const isKnown = request.here?.streamsOn(subject).length;
  const got = await questions.ask(subject, request.payload, request.header);
  const text = got?.payload.latin1Slice() ?? '';
  if (!isKnown && mayRead(policy, textOf(parseObject(text)?.stream), request.subject)) return got;
  return got && { ...got, payload: Buffer.from(text.replace(/,"val":"[^"]*"/, ''), 'latin1') };
}

const subjectsOf = (info: Json) => Object.entries(objectOf(objectOf(info.state).subjects));

function subjects(reviewed: Reviewed): Promise<Outcome> {
  return reviewPages(reviewed, reviewed.subject, (pages, offset) =>
    withReadable(reviewed.policy, pages, offset),
  );
}

function withReadable(policy: Policy, pages: Json[], from: number): Json {
  const info = pages.at(-1)!;
  const stream = wireSubject(textOf(objectOf(info.config).name));
  const all = pages.flatMap(subjectsOf);
  const shown = all.filter(([subject]) => mayRead(policy, stream, wireSubject(subject)));
  const page = shown.slice(from, from + countOf(info.limit));
  objectOf(info.state).subjects = page.length === 0 ? undefined : new Map(page);
  return { ...info, total: shown.length, offset: Math.min(from, shown.length) };
}

/** A list of subjects that the screen has withheld, without the denied ones. Undefined for another response, and for one page of several. */
export function withoutDenied(policy: Policy, payload: Buffer): Response | undefined {
  const info = exactly(payload) ?? {};
  const { length } = subjectsOf(info);
  const isWhole = length > 0 && length >= countOf(info.total);
  return isWhole ? responseOf(withReadable(policy, [info], 0)) : undefined;
}

function streams(reviewed: Reviewed): Promise<Outcome> {
  const isNamed = (name: unknown): boolean =>
    reviewed.policy.scopeOf(wireSubject(textOf(name))).sees !== undefined;
  const isShown = (item: unknown): boolean => isNamed(objectOf(objectOf(item).config).name ?? item);
  return reviewPages(reviewed, reviewed.subject, (pages, offset) =>
    joined(pages, offset, { key: 'streams', isShown, isNamed }),
  );
}

/** Only the infos tell whose a consumer is. */
function consumers(reviewed: Reviewed): Promise<Outcome> {
  const { policy, place, request } = reviewed;
  const isNamed = (name: unknown): boolean =>
    policy.scopeOf(place.stream).works(wireSubject(textOf(name))) !== undefined;
  const isShown = (info: unknown): boolean =>
    isNamed(objectOf(info).name) || ownerOf(objectOf(info)) === request.owner;
  const subject = `${place.api}.CONSUMER.LIST.${place.stream}`;
  return reviewPages(reviewed, subject, (pages, from) => {
    const list = joined(pages, from, { key: 'consumers', isShown, isNamed });
    if (!request.subject.endsWith(`.NAMES.${place.stream}`)) return list;
    const type = 'io.nats.jetstream.api.v1.consumer_names_response';
    const names = listOf(list.consumers).map((info) => objectOf(info).name);
    return { ...list, type, consumers: names, missing: undefined, offline: undefined };
  });
}

/** `isNamed` is for those that are missing or offline, and so have no info. */
type List = { key: string } & Record<'isShown' | 'isNamed', (item: unknown) => boolean>;

function joined(pages: Json[], from: number, { key, isShown, isNamed }: List): Json {
  const shown = pages.flatMap((page) => listOf(page[key])).filter(isShown);
  const missing = pages.flatMap((page) => listOf(page.missing)).filter(isNamed);
  const away = pages.flatMap((page) => Object.entries(objectOf(page.offline)));
  const offline = new Map(away.filter(([name]) => isNamed(name)));
  const [{ type, limit }, offset] = [pages[0]!, Math.min(from, shown.length)];
  return {
    ...{ type, total: shown.length, offset, limit },
    [key]: shown.slice(offset, offset + countOf(limit)),
    missing: missing.length === 0 ? undefined : missing,
    offline: offline.size === 0 ? undefined : offline,
  };
}

/** Reads all pages, because the user's offsets count only what it may see. */
async function reviewPages(
  { questions, request }: Reviewed,
  subject: string,
  join: (pages: Json[], offset: number) => Json,
): Promise<Outcome> {
  const members = Object.entries(parseObject(request.payload.toString()) ?? {});
  const asked = Object.fromEntries(members.filter(([, value]) => typeof value !== 'object'));
  const pages: Json[] = [];
  for (let offset = 0; pages.length < pagesMax;) {
    const got = await questions.ask(subject, Buffer.from(goJson({ ...asked, offset })));
    const page = got && exactly(got.payload);
    if (page === undefined) return unavailable('the list');
    if (page.error !== undefined) return got;
    pages.push(page);
    offset += countOf(page.limit) || Infinity;
    if (offset >= countOf(page.total)) return responseOf(join(pages, countOf(asked.offset)));
  }
  return forbidden(`the list has more than ${pagesMax} pages, which is too long to check`);
}

function responseOf(json: Json): Response {
  return { header: undefined, payload: Buffer.from(goJson(json)) };
}

/** Numbers of 64 bits keep their digits. Undefined if it is no JSON, or is nested too deeply. */
function exactly(payload: Buffer): Json | undefined {
  const keepDigits = (_: string, value: unknown, { source = '' }: { source?: string } = {}) =>
    typeof value === 'number' && source.length >= 16 ? new JsonText(source) : value;
  try {
    return objectOf(JSON.parse(payload.toString(), keepDigits));
  } catch {
    return undefined;
  }
}
