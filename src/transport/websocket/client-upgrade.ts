/**
 * The client's side of an upgrade to WebSocket, as nats-server does it for leaf nodes: one request, one answer, and
 * what the hub agreed to. Frames may stand right behind the answer.
 */
import { randomBytes, randomInt } from 'node:crypto';
import type { Timers } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import type { ReadTarget } from '../../platform/read-target.ts';
import type { WebSocketSettings } from './frame-sender.ts';
import { acceptKey } from './upgrade.ts';

const answerBytesMax = 8192;
const deflate = 'permessage-deflate; server_no_context_takeover; client_no_context_takeover';
const noMasking = 'Nats-No-Masking';

export interface UpgradeWish {
  /** `host:port` of the URL. */
  readonly host: string;
  readonly path: string;
  readonly compression: boolean;
  /** Leave out the masks of frames, if the hub does not insist. */
  readonly noMasking: boolean;
  readonly timeoutMs: number;
}

export interface UpgradedClient {
  readonly settings: WebSocketSettings;
  /** Bytes behind the answer. */
  readonly rest: Buffer;
}

/** Rejects with the reason; the stream is the caller's to close. */
export async function upgradeClient(
  stream: Stream,
  { area, timers }: { area: ReadTarget; timers: Timers },
  wish: UpgradeWish,
): Promise<UpgradedClient> {
  const key = randomBytes(16).toString('base64');
  const answer = readAnswer(stream, area, timers, wish.timeoutMs);
  const request = Buffer.from(requestText(wish, key), 'latin1');
  stream.write(request, 0, request.length);
  stream.resume();
  const { head, rest } = await answer;
  return { settings: judgeAnswer(head, key, wish), rest };
}

function requestText({ host, path, compression, ...wish }: UpgradeWish, key: string): string {
  const lines = [
    `GET ${path} HTTP/1.1`,
    `Host: ${host}`,
    'User-Agent: tnatsd',
    'Connection: Upgrade',
    ...(wish.noMasking ? [`${noMasking}: true`] : []),
    `Sec-WebSocket-Key: ${key}`,
    'Sec-WebSocket-Version: 13',
    ...(compression ? [`Sec-Websocket-Extensions: ${deflate}`] : []),
    'Upgrade: websocket',
  ];
  return `${lines.join('\r\n')}\r\n\r\n`;
}

function readAnswer(
  stream: Stream,
  area: ReadTarget,
  timers: Timers,
  timeoutMs: number,
): Promise<{ head: string; rest: Buffer }> {
  return new Promise((resolve, reject) => {
    const { handler } = stream;
    let seen = Buffer.alloc(0);
    const done = (): void => {
      timer.clear();
      stream.pause();
      stream.handler = handler;
    };
    const fail = (why: string): void => {
      done();
      reject(new Error(why));
    };
    const timer = timers.after(timeoutMs, () => fail('i/o timeout'));
    stream.handler = {
      onBytes(count) {
        const { buffer, headroom } = area;
        seen = Buffer.concat([seen, buffer.subarray(headroom, headroom + count)]);
        const start = seen.latin1Slice(0, 5);
        if (!'HTTP/'.startsWith(start)) {
          const shown = JSON.stringify(seen.latin1Slice(0, 32));
          fail(`malformed HTTP response ${shown}: this is not a websocket port`);
          return;
        }
        const end = seen.indexOf('\r\n\r\n');
        if (end < 0) {
          if (seen.length > answerBytesMax) fail('invalid websocket connection');
          return;
        }
        done();
        resolve({ head: seen.latin1Slice(0, end), rest: Buffer.from(seen.subarray(end + 4)) });
      },
      onDrain() {},
      onClose: () => fail('unexpected EOF'),
    };
  });
}

function judgeAnswer(head: string, key: string, wish: UpgradeWish): WebSocketSettings {
  const [status = '', ...lines] = head.split('\r\n');
  const headers = new Map(
    lines.map((line) => {
      const colon = line.indexOf(':');
      return [line.slice(0, colon).trim().toLowerCase(), line.slice(colon + 1).trim()];
    }),
  );
  const is = (name: string, value: string): boolean =>
    headers.get(name.toLowerCase())?.toLowerCase() === value.toLowerCase();
  const upgraded = is('upgrade', 'websocket') && is('connection', 'upgrade');
  const accepted = headers.get('sec-websocket-accept') === acceptKey(key);
  if (!/^HTTP\/1\.1 101\b/.test(status) || !upgraded || !accepted) {
    throw new Error('invalid websocket connection');
  }
  const extensions = headers.get('sec-websocket-extensions')?.toLowerCase() ?? '';
  const compression = wish.compression && extensions.includes('permessage-deflate');
  const alone =
    extensions.includes('server_no_context_takeover') &&
    extensions.includes('client_no_context_takeover');
  if (compression && !alone) throw new Error('compression negotiation error');
  const plain = wish.noMasking && is(noMasking, 'true');
  return {
    masked: false,
    compression,
    browser: false,
    wholeCompressed: false,
    maskKey: plain ? undefined : () => randomInt(2 ** 32),
  };
}
