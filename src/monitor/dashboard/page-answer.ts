/** The page itself, with a policy that lets it run its own script and talk to this server, and nothing else. */
import { gunzipSync } from 'node:zlib';
import page from '#dashboard-page';
import type { WebsocketOptions } from '../../options/types.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';

export const privateHeaders = [
  ['Cache-Control', 'no-store'],
  ['X-Content-Type-Options', 'nosniff'],
] as const;

const compressed = Buffer.from(page.gzipBase64, 'base64');

export function pageAnswer({ headers }: HttpRequest, websocket: WebsocketOptions): HttpAnswer {
  const gzip = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(String(headers?.['accept-encoding']));
  return {
    status: 200,
    headers: [
      ['Content-Type', 'text/html; charset=utf-8'],
      ['Content-Security-Policy', policyOf(socketSources(headers?.host ?? '', websocket))],
      ['Cross-Origin-Opener-Policy', 'same-origin'],
      ...privateHeaders,
      ...(gzip ? ([['Content-Encoding', 'gzip']] as const) : []),
    ],
    body: gzip ? compressed : gunzipSync(compressed),
  };
}

function policyOf(sockets: readonly string[]): string {
  return [
    "default-src 'none'",
    `script-src 'sha256-${page.scriptSha256}'`,
    `style-src 'sha256-${page.styleSha256}'`,
    ["connect-src 'self'", ...sockets].join(' '),
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; ');
}

/** Any port of this host, since containers and tunnels change ports. A policy cannot name an IPv6 address. */
function socketSources(host: string, { port, advertise }: WebsocketOptions): string[] {
  if (port <= 0) return [];
  return [host, advertise]
    .filter((address) => address !== '')
    .map((address) => /^([a-z\d.-]+)(:\d+)?$/i.exec(address)?.[1]?.concat(':*') ?? `*:${port}`)
    .flatMap((place) => [`ws://${place}`, `wss://${place}`]);
}
