/** Requests for every route of the HTTP API, for the fuzzer to spoil. */

const login = `Authorization: Basic ${Buffer.from('guest:g').toString('base64')}\r\n`;

function request(line: string, body = '', headers = ''): string {
  const [method, path] = line.split(' ');
  const length = body === '' ? '' : `Content-Length: ${body.length}\r\n`;
  return `${method} /v1${path} HTTP/1.1\r\nHost: localhost\r\n${headers}${length}\r\n${body}`;
}

export function httpApiCorpus(): Buffer[] {
  const stream = '{"name":"KV_b","subjects":["$KV.b.>"],"max_msgs":500,"allow_rollup_hdrs":true}';
  const consumer = '{"stream_name":"KV_b","config":{"durable_name":"C","ack_policy":"explicit"}}';
  const objects = '{"name":"OBJ_b","subjects":["$O.b.>"],"max_msgs":500,"allow_rollup_hdrs":true}';
  const chunks = '3\r\nabc\r\n1;x=y\r\nd\r\n0\r\nNatsH-Late: 1\r\n\r\n';
  return [
    request('POST /nats/subjects/$JS.API.STREAM.CREATE.KV_b', stream),
    request('POST /nats/subjects/$JS.API.CONSUMER.CREATE.KV_b.C', consumer, login),
    request('PUT /nats/subjects/a.b%2Fc?reply=r', 'hello', 'NatsH-A: 1\r\nNatsH-A: 2\r\n'),
    request(
      'PUT /nats/subjects/a.b',
      'x',
      'NatsH-Nats-Trace-Dest: a.t\r\nExpect: 100-continue\r\n',
    ),
    request('PUT /nats/subjects/a.b', '', 'Transfer-Encoding: chunked\r\n') + chunks,
    request('POST /nats/subjects/a.b?timeout=5&inbox=a', 'x', 'Accept: application/json\r\n'),
    request('GET /nats/subjects/a.%3E?queue=q'),
    request('GET /nats/subjects/a.*?authorization=Basic+Z3Vlc3Q6Zw=='),
    request('POST /js/publish/$KV.b.k', 'v', 'Idempotency-Key: 1\r\n'),
    request('GET /js/streams/KV_b/events?filter=$KV.b.k&start=last'),
    request('GET /js/streams/KV_b/events', '', 'Last-Event-ID: 3\r\nAccept: text/event-stream\r\n'),
    request('POST /js/streams/KV_b/consumers/C/next?batch=3&timeout=5'),
    request('GET /kv/b/k?revision=1'),
    request('PUT /kv/b/k?previousRevision=1', 'v', login),
    request('POST /kv/b/k', 'v'),
    request('DELETE /kv/b/k?purge=true'),
    request('GET /kvm/buckets/b/keys?filter=*'),
    request('OPTIONS /kv/b/k', '', 'Origin: http://a\r\nAccess-Control-Request-Headers: x\r\n'),
    request(
      'GET /kv/b/k',
      '',
      'Authorization: Bearer a.b.c\r\nConnection: upgrade\r\nUpgrade: h2c\r\n',
    ),
    request('POST /nats/subjects/$JS.API.STREAM.CREATE.OBJ_b', objects),
    request('PUT /obj/b/a%20b?domain=', 'v'),
    request('PUT /obj/b/a', '', 'Transfer-Encoding: chunked\r\n') + chunks,
    request('GET /obj/b/a', '', 'X-Forwarded-For: [::1]:1, 127.0.0.2\r\n'),
    request('DELETE /obj/b/a?apiPrefix=$JS.API'),
    request('GET /objm/buckets/b/objects'),
    request('POST /js/ack?action=nak&timeout=5', '["$JS.ACK.KV_b.C.1.1.1.1.0"]'),
    request('GET /js/streams/KV_b/events?after=1-1700000000000000000'),
    request('HEAD /openapi.json'),
    'CONNECT localhost:1 HTTP/1.1\r\n\r\n',
    'GET /v1/nats/subjects/a.b HTTP/1.0\r\n\r\n',
  ].map((text) => Buffer.from(text, 'latin1'));
}

/** A 500 means that the server has caught an exception of its own. */
export function illegalApiResponse(received: string): string | undefined {
  if (received.includes('HTTP/1.1 500 ')) return 'an internal error';
  const isResponse = received.length < 13 || /^HTTP\/1\.1 [1-5]\d\d /.test(received);
  return isResponse ? undefined : `not a response: ${JSON.stringify(received.slice(0, 80))}`;
}
