/** Uses HTTP on one server with NATS clients and JetStream on another. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { startNode } from '../cluster/leaf-servers.ts';
import type { TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { eventually, until } from '../patience.ts';
import { Api, block, echo, type JsonMessage, jetStream, nats, textOf } from './api.ts';

export const links = ['route', 'gateway', 'leaf'] as const;

const accounts = (more = ''): string => `accounts {
  A {
    ${more}
    users: [
      { user: admin, password: p }
      { user: web, password: p, permissions: { publish: { deny: "svc.no" }, subscribe: { deny: "news.no" } } }
    ]
    exports: [{ stream: "news.>" }, { service: svc.echo }]
  }
  B {
    users: [{ user: guest, password: p }]
    imports: [{ stream: { account: A, subject: "news.>" }, prefix: a }, { service: { account: A, subject: svc.echo }, to: ask }]
  }
  SYS {}
}
system_account: SYS\n`;

async function linked(t: TestContext, link: (typeof links)[number], kind: TargetKind) {
  const [at, own] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const [listening, dialling] = {
    route: [
      `cluster { name: C, listen: "${at}" }`,
      `cluster { name: C, listen: "${own}", routes: ["nats://${at}"] }`,
    ],
    gateway: [
      `gateway { name: F, listen: "${at}" }`,
      `gateway { name: N, listen: "${own}", gateways: [{ name: F, url: "nats://${at}" }] }`,
    ],
    leaf: [
      `${jetStream}leafnodes { listen: "${at}" }`,
      `default_js_domain { A: "" }\nleafnodes { remotes: [{ account: A, url: "nats://admin:p@${at}" }] }`,
    ],
  }[link];
  const hub =
    link === 'leaf' ? `${accounts('jetstream: enabled')}default_js_domain { A: "" }\n` : accounts();
  const far = await startNode(t, kind, hub + listening);
  const near = await startNode(t, 'tnatsd', `${block()}${accounts()}${dialling}`);
  return { api: Api.of(near), nc: await nats(t, far.port, 'admin') };
}

export async function tryAcross(t: TestContext, link: (typeof links)[number], kind: TargetKind) {
  const { api, nc } = await linked(t, link, kind);
  const [web, guest] = [api.as('web'), api.as('guest')];
  await echo(nc, 'svc.*');
  for (const [caller, subject] of [[web, 'svc.echo'] as const, [guest, 'ask'] as const]) {
    const ask = () => caller.send(`POST /nats/subjects/${subject}?timeout=500`, 'hi');
    await until(ask, ({ text }) => text === 'hi');
  }
  assert.equal(await web.status('POST /nats/subjects/svc.no'), 403);
  const own = await web.events(t, '/nats/subjects/news.*');
  const imported = await guest.events(t, '/nats/subjects/a.news.yes');
  await eventually('events', () => {
    nc.publish('news.no');
    nc.publish('news.yes');
    return own.messages.length > 1 && imported.messages.length > 0;
  });
  assert.deepEqual([...new Set(own.messages.map(({ subject }) => subject))], ['news.yes']);
  assert.equal(imported.messages[0]!.subject, 'a.news.yes');
  if (link === 'leaf') await tryJetStream(t, web, web);
}

/** Writes through one server and reads through the other. */
export async function tryJetStream(t: TestContext, one: Api, other: Api, replicas = 1) {
  const create = (subject: string, body: object) =>
    until(
      () => one.send(`POST /nats/subjects/$JS.API.${subject}?timeout=2000`, JSON.stringify(body)),
      ({ text }) => text.includes('"created"'),
    );
  await create('STREAM.CREATE.KV_b', {
    name: 'KV_b',
    subjects: ['$KV.b.>'],
    num_replicas: replicas,
  });
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  await create('CONSUMER.CREATE.KV_b.C', { stream_name: 'KV_b', config });
  // Interest in the new subjects takes a moment to reach every server.
  for (const api of [one, other]) {
    const write = () => api.status('PUT /kv/b/k', 'v', { 'Idempotency-Key': 'once' });
    await until(write, (status) => status === 200);
  }
  assert.equal(await other.text('GET /kv/b/k'), 'v');
  assert.deepEqual(await other.json('GET /kvm/buckets/b/keys'), ['k']);
  const events = await other.events(t, '/js/streams/KV_b/events');
  assert.deepEqual(await events.texts(1), ['v']);
  assert.deepEqual([events.lastId, events.messages[0]!.subject], ['1', '$KV.b.k']);
  const [message] = await one.json<JsonMessage[]>('POST /js/streams/KV_b/consumers/C/next');
  assert.deepEqual([message!.subject, textOf(message!)], ['$KV.b.k', 'v']);
  await other.text(`POST /nats/subjects/${message!.reply}`);
  const info = await one.json('POST /nats/subjects/$JS.API.CONSUMER.INFO.KV_b.C');
  assert.equal(info['num_ack_pending'], 0);
}

/** A leaf node with a domain of its own, below a hub of this kind. */
export async function tryEdge(t: TestContext, kind: TargetKind) {
  const at = `127.0.0.1:${await freePort()}`;
  const inDomain = (name: string): string => jetStream.replace('{', `{ domain: ${name},`);
  const far = await startNode(t, kind, `${inDomain('hub')}leafnodes { listen: "${at}" }`);
  const remote = `leafnodes { remotes: [{ url: "nats://${at}" }] }`;
  const api = Api.of(await startNode(t, 'tnatsd', block() + inDomain('edge') + remote));
  const nc = await nats(t, far.port);
  const kv = await new Kvm(nc).create('settings');
  await new Objm(nc).create('files');
  await kv.put('theme', 'dark');
  const get = (path: string, text: string) =>
    until(
      () => api.send(`GET ${path}`),
      (reply) => reply.text === text,
    );
  await get('/kv/settings/theme?domain=hub', 'dark');
  assert.equal(await api.status('GET /kv/settings/theme'), 404);
  assert.equal(await api.text('PUT /kv/settings/size?domain=hub', 'large'), '2');
  assert.deepEqual(await api.json('GET /kvm/buckets/settings/keys?domain=hub'), ['theme', 'size']);

  const path = '/js/streams/KV_settings/events?domain=hub';
  const events = await api.events(t, path);
  await events.texts(2);
  const resumed = await api.events(t, `${path}&after=${events.messages[0]!.position}`);
  assert.deepEqual(await resumed.texts(1), ['large']);
  const jsm = await jetstreamManager(nc);
  await jsm.consumers.add('KV_settings', { durable_name: 'C', ack_policy: 'explicit' });
  const pull = 'POST /js/streams/KV_settings/consumers/C/next?domain=hub&batch=9';
  const replies = (await api.json<JsonMessage[]>(pull)).map(({ reply }) => reply);
  assert.equal(await api.status('POST /js/ack', JSON.stringify(replies)), 204);
  assert.equal((await jsm.consumers.info('KV_settings', 'C')).ack_floor.stream_seq, 2);

  const body = 'x'.repeat(3_000_000);
  await api.text('PUT /obj/files/a?domain=hub', body);
  assert.ok((await api.text('GET /obj/files/a?domain=hub')) === body);
  assert.equal(await api.status('DELETE /obj/files/a?domain=hub'), 204);
  assert.equal((await jsm.streams.info('OBJ_files')).state.messages, 1);

  const mirror = { name: 'KV_settings', external: { api: '$JS.hub.API' } };
  const copy = JSON.stringify({ name: 'KV_copy', max_msgs_per_subject: 1, mirror });
  await api.text('POST /nats/subjects/$JS.API.STREAM.CREATE.KV_copy', copy);
  await get('/kv/copy/size', 'large');
  assert.deepEqual(await api.json('GET /kvm/buckets/copy/keys'), ['theme', 'size']);
  assert.equal(await api.status('GET /kv/copy/none'), 404);
  assert.equal(await api.text('PUT /kv/copy/theme', 'light'), '3');
  assert.equal((await kv.get('theme'))?.string(), 'light');
}
