/** What the servers of these tests share. */
import { once } from 'node:events';
import type * as http from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Cleanup } from '../conformance/spawned-server.ts';

/** Resolves with the port. The server and its connections end with the test. */
export async function listenOnLoopback(t: Cleanup, server: http.Server): Promise<number> {
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

export async function bodyOf(message: http.IncomingMessage): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of message as AsyncIterable<Buffer>) pieces.push(piece);
  return Buffer.concat(pieces);
}

export interface SeenRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

export async function readRequest(request: http.IncomingMessage): Promise<SeenRequest> {
  const { method = '', url = '', headers } = request;
  return { method, url, headers, body: await bodyOf(request) };
}

export interface Reply {
  readonly status: number;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: Buffer | string;
}

/** The length is always that of the body. */
export function sendReply(response: http.ServerResponse, reply: Reply, bytesSent?: number): void {
  const body = Buffer.from(reply.body ?? '');
  const { 'transfer-encoding': _, ...headers } = reply.headers ?? {};
  response.writeHead(reply.status, { ...headers, 'content-length': body.length });
  if (bytesSent === undefined) response.end(body);
  else response.write(body.subarray(0, bytesSent), () => response.destroy());
}

export function s3Error(status: number, code: string, more = ''): Reply {
  const body = `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code>${more}</Error>`;
  return { status, body };
}
