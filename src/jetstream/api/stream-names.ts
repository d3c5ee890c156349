/**
 * STREAM.NAMES: `{"offset":n,"subject":"filter"}` or nothing → names of streams, sorted, 1024 at a time; with a
 * subject those that capture something of it.
 */

import type { GoShape } from '../../base/go-struct-decode.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { Catalog, Listed } from './catalog.ts';
import type { Page } from './paged.ts';
import { namesLimit, namesRequest, pageOf } from './paged.ts';
import { shapes } from './request-shapes.ts';

export const streamNames: ApiHandler = {
  subjects: ['STREAM.NAMES'],
  type: 'stream_names_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, streams: null },
  handle(call, catalog) {
    const { items, ...page } = streamPage(call, catalog, shapes.names, namesLimit);
    const isEmpty = (catalog.isClustered ? page.total : items.length) === 0;
    return { ...page, streams: isEmpty ? null : items.map(({ name }) => name) };
  },
};

/** Of the streams that capture something of the request's subject; of all without one. */
export function streamPage(
  call: ApiCall,
  catalog: Catalog,
  shape: GoShape,
  limit: number,
): Page<Listed> {
  const { offset = 0, subject = '' } = namesRequest(call, shape);
  return pageOf(
    catalog.streams(call).filter(({ config }) => captures(config, subject)),
    offset,
    limit,
  );
}

function captures({ subjects = [] }: StreamConfig, subject: string): boolean {
  const filter = wireSubject(subject);
  return filter === '' || subjects.some((one) => subjectsCollide(wireSubject(one), filter));
}
