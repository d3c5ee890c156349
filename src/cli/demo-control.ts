/** `tnatsd demo --control`: test servers in this process, and an HTTP listener through which a test in any language controls them. */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { errorText } from '../base/error-text.ts';
import { type ControlCall, controlCalls } from '../server/controls/control-calls.ts';
import { startRig } from '../server/controls/start-test-servers.ts';
import { print } from './print.ts';

const bodyBytesMax = 64 << 10;

type Answer = readonly [status: number, body: object];

/** Resolves with the exit code. */
export async function runControlled(
  count: number,
  configFile: string | undefined,
): Promise<number> {
  const ended = new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, resolve);
    process.stdin.on('end', resolve).on('error', resolve).resume();
  });
  const rig = await startRig(count, {
    jetstream: true,
    ioWorkers: 0,
    ...(configFile !== undefined && { configFile }),
    ...(count === 1 && { serverName: 'n1' }),
  });
  const calls = controlCalls(rig);
  const secret = Buffer.from(randomBytes(16).toString('hex'));
  const listener = createServer((request, response) => {
    void answer(request, secret, calls).then(([status, body]) => {
      response.writeHead(status, { 'Content-Type': 'application/json' });
      response.end(`${JSON.stringify(body)}\n`);
    });
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const urls = rig.members.map(({ embedded }) => embedded.url);
  const control = `http://127.0.0.1:${(listener.address() as AddressInfo).port}/${secret}`;
  print(1, `${JSON.stringify({ urls, control })}\n`);
  await ended;
  listener.close().closeAllConnections();
  await rig.close();
  return 0;
}

async function answer(
  request: IncomingMessage,
  secret: Buffer,
  calls: ReadonlyMap<string, ControlCall>,
): Promise<Answer> {
  if (request.headers.origin !== undefined)
    return [403, { error: 'requests from web pages are refused' }];
  const [, first = '', ...rest] = (request.url ?? '').split('/');
  const given = Buffer.from(first);
  if (given.length !== secret.length || !timingSafeEqual(given, secret))
    return [403, { error: 'the path must begin with the secret that the demo has printed' }];
  const call = calls.get(rest.join('/'));
  if (call === undefined)
    return [404, { error: `there is no such control; use: ${[...calls.keys()].join(', ')}` }];
  if (request.method !== 'POST') return [405, { error: 'every control is a POST' }];
  try {
    return [200, await call(await readArguments(request))];
  } catch (error) {
    return [
      error instanceof TypeError || error instanceof RangeError ? 400 : 409,
      { error: errorText(error) },
    ];
  }
}

async function readArguments(request: IncomingMessage): Promise<unknown> {
  let body = Buffer.alloc(0);
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    body = Buffer.concat([body, chunk as Buffer]);
    if (body.length > bodyBytesMax)
      throw new RangeError(`the body is larger than ${bodyBytesMax >> 10} KiB`);
  }
  try {
    // `trim` also removes a byte order mark.
    return JSON.parse(body.toString().trim() || '{}', (key, value: unknown) =>
      key === 'count' && value === 'Infinity' ? Number.POSITIVE_INFINITY : value,
    );
  } catch (error) {
    throw new TypeError(`the body is not JSON: ${errorText(error)}`);
  }
}
