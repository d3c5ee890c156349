/** Searches, sorts and pages a list of any length in short steps, between which the server serves its clients. */
import { BadArgumentError, type Query } from '../query.ts';
import { type ListPage, rowsPerPage } from './documents.ts';

export type Steps<Result> = Generator<undefined, Result>;

export const entriesPerStep = 1024;

type KeyOf<Entry> = (entry: Entry) => number | string | undefined;

export interface ListRules<Entry, Row> {
  /** By the name of the sort; the first is the default. */
  readonly keys: Readonly<Record<string, KeyOf<Entry>>>;
  /** What a search looks in. */
  textOf(entry: Entry): string;
  rowOf(entry: Entry): Row;
  /** Called once for each entry that matches the search. True leaves it out. */
  hides?(entry: Entry): boolean;
}

interface Keyed<Entry> {
  readonly entry: Entry;
  readonly key: number | string;
}

/**
 * Reads `search`, `offset` and `sort` (`-name` descends); throws BadArgumentError. Equal keys keep their order. An
 * undefined entry ends a step: for sources that have to search.
 */
export function listPage<Entry, Row>(
  entries: Iterable<Entry | undefined>,
  rules: ListRules<Entry, Row>,
  query: Query,
): Steps<ListPage<Row>> {
  const sort = query.text('sort');
  const keyOf = keyNamed(rules.keys, sort.replace(/^-/, ''));
  const search = query.text('search').toLowerCase();
  const asked = Number(query.uint('offset'));
  const matches = (entry: Entry) =>
    (search === '' || rules.textOf(entry).toLowerCase().includes(search)) && !rules.hides?.(entry);
  return (function* () {
    const found = yield* find(entries, matches, keyOf);
    // The list may have shrunk since somebody turned to this page.
    const offset = Math.min(
      asked,
      Math.max(0, Math.ceil(found.length / rowsPerPage) - 1) * rowsPerPage,
    );
    const first = yield* firstOf(found, offset + rowsPerPage, sort.startsWith('-') ? -1 : 1);
    return {
      total: found.length,
      offset,
      rows: first.slice(offset).map(({ entry }) => rules.rowOf(entry)),
    };
  })();
}

function keyNamed<Entry>(keys: Readonly<Record<string, KeyOf<Entry>>>, name: string): KeyOf<Entry> {
  const found = Object.entries(keys).find(([own]) => name === '' || own === name);
  if (found !== undefined) return found[1];
  throw new BadArgumentError(`sort must be one of ${Object.keys(keys).join(', ')}`);
}

function* find<Entry>(
  entries: Iterable<Entry | undefined>,
  matches: (entry: Entry) => boolean,
  keyOf: KeyOf<Entry>,
): Steps<Keyed<Entry>[]> {
  const found: Keyed<Entry>[] = [];
  let looked = 0;
  for (const entry of entries) {
    if (entry !== undefined && matches(entry)) found.push({ entry, key: keyOf(entry) ?? 0 });
    if (entry === undefined || ++looked % entriesPerStep === 0) yield;
  }
  return found;
}

/** A merge sort that keeps the first `count`. V8 sorts two sorted runs in one pass. */
function* firstOf<Entry>(list: Keyed<Entry>[], count: number, sign: number): Steps<Keyed<Entry>[]> {
  let runs = list;
  if (list.length > entriesPerStep) {
    const half = list.length >> 1;
    const left = yield* firstOf(list.slice(0, half), count, sign);
    runs = left.concat(yield* firstOf(list.slice(half), count, sign));
    yield;
  }
  return runs.sort((a, b) => (a.key === b.key ? 0 : a.key < b.key ? -sign : sign)).slice(0, count);
}
