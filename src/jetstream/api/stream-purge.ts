/**
 * STREAM.PURGE.<stream>: `{"filter":"subject","seq":n,"keep":n}` or nothing → `{"success":true,"purged":n}`. `seq`
 * removes what is below it and excludes `keep`.
 */

import { parseObject, textOf } from '../../base/foreign-json.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { sharedKey } from '../context/change-queue.ts';
import { apiError } from '../errors/error-table.ts';
import { afterLongChanges } from '../stream/settled-soon.ts';
import type { ApiHandler } from './api-handler.ts';
import { type PurgeBody, shapes } from './request-shapes.ts';

export const streamPurge: ApiHandler = {
  subjects: ['STREAM.PURGE.*'],
  type: 'stream_purge_response',
  responder: 'stream',
  whenFailed: { purged: 0 },
  alongside: besideOtherPurges,
  async handle(call) {
    const asked = call.hasObject ? (call.decode(shapes.purge) as PurgeBody) : {};
    const below = Number(asked.seq ?? 0n);
    const keep = Number(asked.keep ?? 0n);
    if (below > 0 && keep > 0) throw apiError('JSBadRequest');
    const stream = call.stream(call.token(2));
    if (stream.store.isLagging) await afterLongChanges(stream);
    const { sealed, deny_purge: denied } = stream.config;
    if (sealed) throw apiError('JSStreamSealed');
    if (denied) throw apiError('JSStreamPurgeFailed', 'stream purge not permitted');
    const filter = wireSubject(asked.filter ?? '');
    // The stream would begin there.
    if (filter === '' && below > Number.MAX_SAFE_INTEGER) {
      throw apiError('JSStreamPurgeFailed', 'sequence is too large');
    }
    const whole = (filter === '' || filter === '>') && below === 0 && keep === 0;
    const { dropped, rest } = stream.ingest.purgeWaiting({ filter, below, keep });
    const purged = dropped + (await stream.purge(rest));
    if (whole) stream.onEmptied();
    return { success: true, purged };
  },
};

/** Purges by subject share a sync, and the store keeps them in order. A purge of everything would overtake them there. */
function besideOtherPurges(tokens: readonly string[], body: Buffer): string | undefined {
  const filter = textOf(parseObject(body.toString())?.filter);
  return filter === '' || filter === '>' ? undefined : sharedKey(tokens[2]!);
}
