import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveNamesTo } from '../../test/host-names.ts';
import { pause } from '../../test/patience.ts';
import { slowWebServer } from '../../test/slow-address.ts';
import { dial } from './dial.ts';
import { NodeHttpClient } from './http/http-client.ts';
import { ResponderClient } from './ocsp/responder-client.ts';

/*
 * A name leads to an address that takes a second to answer, and to one where nobody is. Whoever dials by name gets through: servers to
 * servers, through proxies, to account resolvers and to OCSP responders.
 */

const timeoutMs = 20_000;
/** Elsewhere a server that stands still looks otherwise. */
const skip = process.platform !== 'linux';

test('whoever dials by name reaches an address that is slow', { skip }, async (t) => {
  const { port, wake } = await slowWebServer(t);
  resolveNamesTo(t, '127.0.0.1', '::1');
  const url = `http://slow.test:${port}/`;
  const where = { host: 'slow.test', port, timeoutMs, mayUpgrade: false };
  const resolver = new NodeHttpClient(undefined);
  t.after(() => resolver.close());
  const proxy = { host: 'slow.test', port, tls: undefined, user: '', password: '' };
  const outcomes = Promise.allSettled([
    dial(where).then(({ stream }) => stream.destroy()),
    dial({ ...where, mayUpgrade: true }).then(({ stream }) => stream.destroy()),
    resolver.get(url, { timeoutMs, bytesMax: 100 }).then(({ body }) => body.toString()),
    new ResponderClient().get(url, timeoutMs).then(({ body }) => body.toString()),
    // It is no proxy, and hangs up.
    dial({ ...where, proxy }).catch((error: Error) => error.message),
  ]);
  await pause(700);
  wake();
  const told = (await outcomes).map((one) =>
    one.status === 'fulfilled' ? one.value : String(one.reason),
  );
  const hungUp = 'failed to read proxy response: unexpected EOF';
  assert.deepEqual(told, [undefined, undefined, 'slow', 'slow', hungUp]);
});
