import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../cluster/leaf-servers.ts';
import { eventually, LineClient } from '../cluster/line-client.ts';
import { freePort } from '../free-port.ts';

/* JetStream of three real servers, used by a client that is connected to ours. */

const accounts = `accounts {
    A { jetstream: enabled, users: [ { user: a, password: p } ] }
    SYS { users: [ { user: sys, password: p } ] }
  }
  system_account: SYS`;

class JsClient {
  private readonly client: LineClient;
  private asked = 0;

  constructor(client: LineClient) {
    this.client = client;
  }

  static async open(port: number, subscription = '_INBOX.js.* 1'): Promise<JsClient> {
    const client = await LineClient.login(port, { user: 'a', pass: 'p' });
    await client.flush(`SUB ${subscription}\r\n`);
    return new JsClient(client);
  }

  /** The first answer: its line and what comes behind it. */
  async ask(subject: string, body = '', ms = 8000): Promise<string> {
    return this.next(this.send(subject, body).replaceAll('.', '\\.'), ms);
  }

  /** Returns where the answer goes. */
  send(subject: string, body: string): string {
    const inbox = `_INBOX.js.${++this.asked}`;
    this.client.send(`PUB ${subject} ${inbox} ${body.length}\r\n${body}\r\n`);
    return inbox;
  }

  next(subject: string, ms = 8000): Promise<string> {
    return this.client.until(
      new RegExp(`H?MSG ${subject} [^\r]*\r\n[\\s\\S]*?\r\n(?=$|H?MSG|PONG)`),
      ms,
    );
  }

  async api(request: string, body: object | string = ''): Promise<string> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const answer = await this.ask(`$JS.API.${request}`, text);
    assert.doesNotMatch(answer, /"error"/, request);
    return answer;
  }
}

test('a client of ours uses streams of a real cluster', { timeout: 80_000 }, async (t) => {
  const ports = [await freePort(), await freePort(), await freePort(), await freePort()];
  const routes = ports.map((port) => `"nats://127.0.0.1:${port}"`).join(', ');
  const text = (i: number): string => `server_name: n${i}
    ${accounts}
    cluster { name: C, listen: "127.0.0.1:${ports[i]}", routes: [${routes}] }`;
  const jetstream = 'jetstream { store_dir: "@DIR@/js" }';
  for (const i of [0, 1, 2]) await startNode(t, 'nats-server', `${text(i)}\n${jetstream}`);
  const ours = await startNode(t, 'tnatsd', text(3));
  const js = await JsClient.open(ours.port);
  await eventually(
    'a leader',
    async () => {
      const answer = await js.ask('$JS.API.INFO', '', 1000).catch(() => '');
      return answer.includes('"type":"io.nats.jetstream.api.v1.account_info_response","memory"');
    },
    30_000,
  );
  // The meta leader of nats-server places nothing on a peer that has not reported its statistics yet.
  await eventually(
    'three peers for a stream',
    async () => {
      const probe = JSON.stringify({ name: 'PROBE', num_replicas: 3 });
      return !(await js.ask('$JS.API.STREAM.CREATE.PROBE', probe)).includes('no suitable peers');
    },
    30_000,
  );
  const created = await js.api('STREAM.CREATE.S', {
    name: 'S',
    subjects: ['s.>'],
    num_replicas: 3,
    allow_direct: true,
  });
  assert.match(created, /"cluster":\{"name":"C"/);
  assert.match(await js.ask('s.one', 'hello'), /\{"stream":"S", ?"seq":1\}/);

  const config = { durable_name: 'P', ack_policy: 'explicit' };
  await js.api('CONSUMER.DURABLE.CREATE.S.P', { stream_name: 'S', config });
  js.send('$JS.API.CONSUMER.MSG.NEXT.S.P', '1');
  // Asked for by an inbox, and shown as it was published.
  const pulled = await js.next('s\\.one');
  const [, ack = ''] =
    /^MSG s\.one 1 (\$JS\.ACK\.S\.P\.1\.1\.1\.\d+\.0) 5\r\nhello\r\n$/.exec(pulled) ?? [];
  assert.notEqual(ack, '', pulled);
  assert.match(await js.ask(ack, '+ACK'), /MSG \S+ 1 0\r\n/);

  const push = { durable_name: 'D', ack_policy: 'explicit', deliver_subject: 'deliver' };
  // A client of its own: the delivery may come before the answer.
  const receiver = await JsClient.open(ours.port, 'deliver 2');
  await js.api('CONSUMER.DURABLE.CREATE.S.D', { stream_name: 'S', config: push });
  assert.match(await receiver.next('s\\.one'), /^MSG s\.one 2 \$JS\.ACK\.S\.D\.\S+ 5\r\nhello/);

  const direct = await js.ask('$JS.API.DIRECT.GET.S', '{"seq":1}');
  assert.match(direct, /Nats-Subject: s\.one[\s\S]*hello/);
  assert.match(await js.api('STREAM.INFO.S'), /"messages":1/);
  await js.api('STREAM.DELETE.S');
});
