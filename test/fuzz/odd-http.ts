/** HTTP requests in which upgrades, bodies, expectations and further requests meet in every combination. */

const upgrade =
  'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n' +
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';

const lines = [
  'GET /ui/socket HTTP/1.1',
  'POST /ui/socket HTTP/1.1',
  'GET /ui/socket HTTP/1.0',
  'GET /healthz HTTP/1.1',
  'CONNECT a:1 HTTP/1.1',
];
const wishes = ['', upgrade, `${upgrade}Expect: 100-continue\r\n`, 'Expect: other\r\n'];
/** The end of the head, and what comes behind it. */
const bodies = [
  '\r\n',
  '\r\nearly',
  'Content-Length: 0\r\n\r\n',
  'Content-Length: 5\r\n\r\n',
  'Content-Length: 5\r\n\r\nhello',
  'Transfer-Encoding: chunked\r\n\r\n',
  'Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nTrailer: x\r\n\r\n',
  'Transfer-Encoding: chunked\r\n\r\nzz\r\n',
];

/** The head of a request of the dashboard's own page, without its last line. */
export function pageHead(line: string, port: number, scheme: 'http' | 'https'): string {
  return `${line}\r\nHost: 127.0.0.1:${port}\r\nOrigin: ${scheme}://127.0.0.1:${port}\r\n`;
}

/** The upgrade that the dashboard's socket takes. */
export function dashboardUpgrade(port: number, scheme: 'http' | 'https'): string {
  return `${pageHead(lines[0]!, port, scheme)}${upgrade}\r\n`;
}

/** Each of them alone, and pipelined between two sound requests. */
export function oddRequests(port: number, scheme: 'http' | 'https'): string[] {
  const sound = `${pageHead('GET /varz HTTP/1.1', port, scheme)}\r\n`;
  const odd = lines.flatMap((line) =>
    wishes.flatMap((wish) => bodies.map((body) => pageHead(line, port, scheme) + wish + body)),
  );
  return odd.flatMap((one) => [one, sound + one + sound]);
}
