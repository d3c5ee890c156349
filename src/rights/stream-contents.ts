/** Finds out whether a filter on a stream can reach a message that is denied to the user. */
import { countOf, type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../base/go-json.ts';
import { subjectsCollide } from '../subject/match.ts';
import { wireSubject } from '../subject/tokens.ts';
import { looksLikeFunction } from '../subject/transform-placeholder.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import { errorIn, filterOf, type Inquiry, refuse, usualApi } from './inquiry.ts';
import { isData } from './policy.ts';
import { intersection, type Ruled } from './subject-set.ts';

export interface Origin {
  readonly api: string;
  readonly stream: string;
}

export interface Search {
  /** By default the stream of the request, all of its subjects, and the denials for reading. */
  readonly origin?: Origin;
  readonly filters?: readonly string[];
  readonly denials?: readonly Ruled[];
  /**
   * - `configured`, the default, looks at the subjects of the stream and its origins. The screen does the rest.
   * - `stored` also asks for messages from before a change of these, and for dead letters and the like.
   * - `certain` does the same, and fails if the stream does not tell what it has.
   */
  readonly depth?: 'configured' | 'stored' | 'certain';
}

/** Beyond any list, so that the response has the number of subjects, and not their names. */
const pastAllSubjects = 2 ** 31 - 1;

function narrowed(parts: readonly Ruled[], filters: readonly string[]): Ruled[] {
  return parts.flatMap(({ subject, rule }) =>
    filters.flatMap((filter) => {
      const both = intersection(filter, subject);
      return both === undefined ? [] : { subject: both, rule };
    }),
  );
}

export const isOwn = ({ request: { here, api } }: Inquiry, origin: Origin): boolean =>
  here !== undefined && api === undefined && origin.api === usualApi;

/** Undefined if it is not known. A stream in another JetStream takes a request, which is sent only if `mayAsk`. */
export function configOf(inquiry: Inquiry, origin: Origin, mayAsk: boolean): Json | undefined {
  const config = isOwn(inquiry, origin) ? inquiry.request.here!.configOf(origin.stream) : null;
  if (config !== null) return config;
  const info = mayAsk ? inquiry.ask(`STREAM.INFO.${origin.stream}`, '', origin.api) : undefined;
  return info?.config ? objectOf(info.config) : undefined;
}

/** Refuses if the filters can reach a denied message of the stream. `advice` says what to do then. */
export function checkContents(inquiry: Inquiry, search: Search, advice: string): void {
  const [found, { stream }] = [findDenied(inquiry, search), search.origin ?? inquiry.place];
  if (found) refuse(`the stream "${stream}" has subjects that ${found.rule} covers; ${advice}`);
}

export function findDenied(inquiry: Inquiry, search: Search, path = ' '): Ruled | undefined {
  const { origin = inquiry.place, filters = ['>'], depth = 'configured' } = search;
  const { denials = inquiry.policy.unreadable } = search;
  const parts = narrowed(denials, filters);
  const copies = depth === 'configured' ? [] : narrowed(inquiry.policy.hiddenData.entries, filters);
  const id = ` ${origin.api}.${origin.stream} `;
  if (parts.length + copies.length === 0 || path.includes(id)) return undefined;
  const mayAsk = denials.some(isData);
  const config = configOf(inquiry, origin, mayAsk);
  if (config === undefined && depth !== 'certain') return undefined;
  const subjects = [
    ...listOf(config?.subjects).map(filterOf),
    ...transformsIn(config ?? {}).flatMap(({ dest }) => dest ?? []),
  ];
  const takes = (part: Ruled) => subjects.filter((one) => subjectsCollide(one, part.subject));
  // A stream on `*.orders` is not meant for `$SYS.orders`.
  const isNamed = (part: Ruled) => takes(part).some((one) => isData(part) || one[0] !== '*');
  const sources = sourcesIn(config ?? {});
  // Without sources, a stream has dead letters and the like only if it names them.
  const sought = [...parts, ...copies].filter(
    (part, i) => sources.length > 0 || (i < parts.length ? mayAsk : takes(part).length > 0),
  );
  const isStored = ({ subject }: Ruled): boolean => {
    const body = goJson({ subjects_filter: utf8FromLatin1(subject), offset: pastAllSubjects });
    const question = [`STREAM.INFO.${origin.stream}`, body, origin.api] as const;
    const info = inquiry.ask(...question);
    // A stream without a leader may have one again when the request arrives.
    if (depth === 'certain' && mayAsk && (!info || countOf(errorIn(info)?.code) >= 500))
      inquiry.learn(...question);
    return countOf(info?.total) > 0;
  };
  const found = parts.find(isNamed) ?? (depth === 'configured' ? undefined : sought.find(isStored));
  if (found !== undefined) return found;
  for (const source of sources) {
    const next = originOf(source, origin.api);
    const kept = copiesOf(source).flatMap(({ src, dest }) => (dest === undefined ? src : []));
    // A mirror must stay usable while its origin is away. What it has copied is found among its messages.
    const copied = kept.flatMap((src) => filters.flatMap((one) => intersection(src, one) ?? []));
    const upstream = { denials, filters: copied, depth: depth === 'certain' ? 'stored' : depth };
    const inherited = next && findDenied(inquiry, { ...upstream, origin: next }, path + id);
    if (inherited !== undefined) return inherited;
  }
  return undefined;
}

/** Messages that match `src` get a subject that matches `dest`. Undefined: they keep theirs. */
export interface Transform {
  readonly src: string;
  readonly dest: string | undefined;
}

export function transformOf(value: unknown): Transform {
  const { src, dest } = objectOf(value);
  const keeps = textOf(dest) === '' || (dest === (src || '>') && !textOf(dest).includes('*'));
  return { src: filterOf(src), dest: keeps ? undefined : destinationsOf(textOf(dest)) };
}

/** A filter for all subjects that a template can give. */
export function destinationsOf(template: string): string {
  const tokens: string[] = [];
  for (const token of template.split('.')) {
    if (/^\$\d+$|^\{\{\s*(?:[wW]ildcard|[pP]artition|[rR]andom)\s*\(.*\}\}$/.test(token))
      tokens.push('*');
    // The other functions can make several tokens of one.
    else if (looksLikeFunction(token) || token.includes('{{'))
      return filterOf([...tokens, '>'].join('.'));
    else tokens.push(token);
  }
  return filterOf(tokens.join('.'));
}

export function sourcesIn({ mirror, sources }: Json): Json[] {
  return [mirror, ...listOf(sources)].flatMap((one) => (one ? [objectOf(one)] : []));
}

/** What a mirror or source takes from its origin. */
export function copiesOf(source: Json): Transform[] {
  const transforms = listOf(source.subject_transforms).map(transformOf);
  // A consumer that the source names has its own filters.
  const filter = { src: source.consumer ? '>' : filterOf(source.filter_subject), dest: undefined };
  if (transforms.length === 0) return [filter];
  return textOf(source.filter_subject) === '' && !source.consumer
    ? transforms
    : [filter, ...transforms];
}

/** Of the stream itself, and of its mirror or sources. */
export function transformsIn(config: Json): Transform[] {
  const own = config.subject_transform ? [transformOf(config.subject_transform)] : [];
  return [...own, ...sourcesIn(config).flatMap(copiesOf)];
}

/** Undefined if the names could not be part of a subject. */
export function originOf(source: Json, api: string): Origin | undefined {
  const stream = wireSubject(textOf(source.name));
  const prefix = wireSubject(textOf(objectOf(source.external).api)).replace(/\.$/, '');
  if (stream.includes('.') || !isValidLiteralSubject(`${prefix || 'api'}.${stream}`))
    return undefined;
  return { api: prefix || api, stream };
}

export function filtersOf({ filter_subject, filter_subjects }: Json): string[] {
  const filters = [...(filter_subject ? [filter_subject] : []), ...listOf(filter_subjects)];
  return filters.length === 0 ? ['>'] : filters.map(filterOf);
}
