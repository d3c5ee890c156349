import type { Stream } from '../local/stream.ts';
import { settledSoon } from '../stream/settled-soon.ts';
import type { ApiCall } from './api-call.ts';

/** The stream of that name, caught up with all that it was sent. Throws JSStreamNotFound. */
export async function caughtUpStream(call: ApiCall, name: string): Promise<Stream> {
  const stream = call.stream(name);
  if (stream.store.stagedCount === 0) return stream;
  await settledSoon(stream);
  return call.stream(name);
}
