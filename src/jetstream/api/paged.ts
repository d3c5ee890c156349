/** Lists in pages. */
import type { GoInt } from '../../base/go-struct-decode.ts';
import type { ApiCall } from './api-call.ts';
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

export function pageOf<Item>(all: readonly Item[], offset: GoInt, limit: number): Page<Item> {
  const from = Math.min(Math.max(0, Number(offset)), all.length);
  return { total: all.length, offset: from, limit, items: all.slice(from, from + limit) };
}

/** The request for a page; without an object nothing special is asked. */
export function namesRequest(call: ApiCall, shape = shapes.names): NamesRequest {
  return call.hasObject ? (call.decode(shape) as NamesRequest) : {};
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1;
}
