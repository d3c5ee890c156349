/**
 * STREAM.NAMES: `{"offset":n,"subject":"filter"}` or nothing → names of streams, sorted, 1024 at a time; with a
 * subject those that capture something of it.
 */

import { subjectsCollide } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { Stream } from '../local/stream.ts';
import type { ApiHandler } from './api-call.ts';
import { byName, namesLimit, namesRequest, pageOf } from './paged.ts';

export const streamNames: ApiHandler = {
  subjects: ['STREAM.NAMES'],
  type: 'stream_names_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, streams: null },
  handle(call) {
    const { offset = 0, subject = '' } = namesRequest(call);
    const page = pageOf(streamsOf(call.account, subject), offset, namesLimit);
    const names = page.items.map(({ name }) => name);
    const { total, limit } = page;
    const streams = names.length === 0 ? null : names;
    return { total, offset: page.offset, limit, streams };
  },
};

/** Streams that capture something of the subject (all without one), by name. */
export function streamsOf(account: JsAccount, subject: string): Stream[] {
  return [...account.streams.values()]
    .filter(({ config }) => captures(config, subject))
    .sort(byName);
}

export function captures({ subjects = [] }: StreamConfig, subject: string): boolean {
  const filter = wireSubject(subject);
  return filter === '' || subjects.some((one) => subjectsCollide(wireSubject(one), filter));
}
