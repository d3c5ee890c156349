/** Lists in pages. */

import type { GoInt } from '../../base/go-struct-decode.ts';
import { omitEmpty } from '../../base/omit-empty.ts';
import type { ApiCall, ApiResponse } from './api-call.ts';
import type { Catalog, Listed } from './catalog.ts';
import { type NamesRequest, shapes } from './request-shapes.ts';

/** Of one page. */
export const namesLimit = 1024;
export const listLimit = 256;

/** `total`, `offset` and `limit` as every page has them. */
export interface Page<Item> {
  readonly total: number;
  readonly offset: number;
  readonly limit: number;
  readonly items: Item[];
}

/** Sorts `all` by name. */
export function pageOf(all: Listed[], offset: GoInt, limit: number): Page<Listed> {
  all.sort((a, b) => (a.name < b.name ? -1 : 1));
  const from = Math.min(Math.max(0, Number(offset)), all.length);
  return { total: all.length, offset: from, limit, items: all.slice(from, from + limit) };
}

/** The request for a page; without an object nothing special is asked. */
export function namesRequest(call: ApiCall, shape = shapes.names): NamesRequest {
  return call.hasObject ? (call.decode(shape) as NamesRequest) : {};
}

/** With the infos under `key`, and the names of those that have none. */
export async function describePage(
  { isClustered }: Catalog,
  key: 'streams' | 'consumers',
  { items, ...page }: Page<Listed>,
): Promise<ApiResponse> {
  const all = await Promise.all(
    items.map(async (one) => ({ name: one.name, ...(await one.describe()) })),
  );
  const offline = new Map<string, string>();
  for (const { name, reason } of all) if (reason !== undefined) offline.set(name, reason);
  return {
    ...page,
    total: isClustered && items.length === 0 ? 0 : page.total,
    [key]: all.flatMap(({ info }) => info ?? []),
    missing: omitEmpty(all.filter(({ isMissing }) => isMissing).map(({ name }) => name)),
    offline: omitEmpty(offline),
  };
}
