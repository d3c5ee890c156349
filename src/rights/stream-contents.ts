/** Finds out whether a filter on a stream can reach a message that is denied to the user. */
import { countOf, type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { subjectsCollide } from '../subject/match.ts';
import { wireSubject } from '../subject/tokens.ts';
import { looksLikeFunction } from '../subject/transform-placeholder.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import { filterOf, type Inquiry, refuse } from './inquiry.ts';
import { intersection, type Ruled } from './subject-set.ts';

export interface Origin {
  readonly api: string;
  readonly stream: string;
}

/**
 * A stream also holds messages from before a change of its subjects. Looking for them takes a request for each denial:
 * - `configured` does not look. It is for pulls, whose deliveries are checked one by one anyway.
 * - `stored` looks for the denied subjects themselves.
 * - `thorough` also looks for their dead letters and the like. It is for data that no later check sees.
 */
export type Depth = 'configured' | 'stored' | 'thorough';

/** Beyond any list, so that the response has the number of subjects, and not their names. */
const pastAllSubjects = 2 ** 31 - 1;

/** The hidden subjects that the filters match. */
export function hiddenParts({ policy }: Inquiry, filters: readonly string[]): Ruled[] {
  const { hidden } = policy;
  return filters.some((filter) => hidden.touching(filter)) ? narrowed(hidden.entries, filters) : [];
}

function narrowed(parts: readonly Ruled[], filters: readonly string[]): Ruled[] {
  return parts.flatMap(({ subject, rule }) =>
    filters.flatMap((filter) => {
      const both = intersection(filter, subject);
      return both === undefined ? [] : { subject: both, rule };
    }),
  );
}

/** Refuses if the filters can reach a denied message of the stream. `advice` says what to do then. */
export function checkContents(
  inquiry: Inquiry,
  origin: Origin,
  asked: { readonly filters: readonly string[]; readonly depth: Depth; readonly advice: string },
): void {
  const parts = hiddenParts(inquiry, asked.filters);
  if (parts.length === 0) return;
  const info = inquiry.learn(`STREAM.INFO.${origin.stream}`, '', origin.api);
  const found =
    findConfigured(inquiry, origin, objectOf(info.config), parts, new Set()) ??
    (countOf(objectOf(info.state).messages) > 0
      ? searched(inquiry, parts, asked.depth).find((part) => isStored(inquiry, origin, part))
      : undefined);
  if (found === undefined) return;
  refuse(`the stream "${origin.stream}" has subjects that ${found.rule} covers; ${asked.advice}`);
}

function searched({ policy }: Inquiry, parts: readonly Ruled[], depth: Depth): readonly Ruled[] {
  if (depth === 'thorough') return parts;
  return depth === 'stored' ? parts.filter(({ subject }) => policy.denied.covering(subject)) : [];
}

function isStored(inquiry: Inquiry, { api, stream }: Origin, { subject }: Ruled): boolean {
  const filter = Buffer.from(subject, 'latin1').toString();
  const body = JSON.stringify({ subjects_filter: filter, offset: pastAllSubjects });
  return countOf(inquiry.learn(`STREAM.INFO.${stream}`, body, api).total) > 0;
}

function findConfigured(
  inquiry: Inquiry,
  origin: Origin,
  config: Json,
  parts: readonly Ruled[],
  path: ReadonlySet<string>,
): Ruled | undefined {
  const own = listOf(config.subjects).map(filterOf);
  const renamed = transformsIn(config).flatMap(({ dest }) => dest ?? []);
  const found = parts.find(({ subject }) =>
    [...own, ...renamed].some((one) => subjectsCollide(one, subject)),
  );
  if (found !== undefined) return found;
  const visited = new Set(path).add(`${origin.api} ${origin.stream}`);
  for (const source of sourcesIn(config)) {
    const next = originOf(source, origin.api);
    const kept = copiesOf(source).flatMap(({ src, dest }) => (dest === undefined ? src : []));
    const copied = narrowed(parts, kept);
    if (copied.length === 0 || next === undefined || visited.has(`${next.api} ${next.stream}`))
      continue;
    // A mirror must stay readable while its origin is away. What it has copied is found among its messages.
    const upstream = inquiry.ask(`STREAM.INFO.${next.stream}`, '', next.api)?.config;
    const inherited = findConfigured(inquiry, next, objectOf(upstream), copied, visited);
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
  const filter = { src: filterOf(source.filter_subject), dest: undefined };
  if (transforms.length === 0) return [filter];
  return textOf(source.filter_subject) === '' ? transforms : [filter, ...transforms];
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
