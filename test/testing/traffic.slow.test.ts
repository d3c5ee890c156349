import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AckPolicy } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { clientFor, patient, serverFor } from './setup.ts';

const brief = { timeout: 20 };
const accounts =
  'accounts { A { jetstream: true, users: [{ user: a, password: p }] }, B { jetstream: true, users: [{ user: b, password: p }] } }';

test('subscribed waits for a client, not for a stream, and says what it saw', async (t) => {
  const nats = await serverFor(t);
  const { nc, jsm } = await clientFor(t, nats.url);
  await jsm.streams.add({ name: 'S', subjects: ['größe.>'] });
  nc.subscribe('other');
  await nats.subscribed('other', patient);
  await assert.rejects(
    nats.subscribed('größe.new', brief),
    /subscribed\('größe.new'\) timed out after 0.02 s: no client.*other/,
  );
  const waiting = nats.subscribed('größe.new', patient);
  nc.subscribe('größe.*', { queue: 'q' });
  await waiting;
  await assert.rejects(nats.subscribed('a..b'), /the subject must be/);
});

test('a recorder sees messages without receivers, and keeps "no responders"', async (t) => {
  const nats = await serverFor(t, {});
  const { nc } = await clientFor(t, nats.url);
  const sent = nats.record('mail.>');
  const header = headers();
  for (const value of ['1', '2']) header.append('To', value);
  nc.publish('elsewhere');
  nc.publish('mail.jö', '{"a":"é"}', { headers: header, reply: 'back' });
  await assert.rejects(nc.request('mail.ask', '', { ...patient }), /no responders/);
  const [mail] = await sent.waitFor(2, patient);
  assert.deepEqual(
    [mail?.subject, mail?.reply, mail?.headers, mail?.json()],
    ['mail.jö', 'back', { To: ['1', '2'] }, { a: 'é' }],
  );
  await assert.rejects(sent.waitFor(3, brief), /it has 2 of them.*elsewhere/);
  const all = nats.record('>');
  sent.stop();
  for (let i = 0; i < 10_000; i++) nc.publish('mail.more');
  await nc.flush();
  assert.deepEqual([sent.messages.length, all.messages.length], [2, 10_000]);
  nc.publish('mail.more');
  await nc.flush();
  assert.throws(() => all.messages, /more than the 10000 messages/);
});

test('a lost acknowledgement brings the message again, and drained waits for it', async (t) => {
  const nats = await serverFor(t);
  const { js, jsm } = await clientFor(t, nats.url);
  await jsm.streams.add({ name: 'S', subjects: ['s'] });
  await jsm.consumers.add('S', { durable_name: 'c', ack_policy: AckPolicy.Explicit });
  const [lost, other] = [nats.loseAcks('S', 'c', patient), nats.loseAcks('S', 'd', brief)];
  await js.publish('s');
  await assert.rejects(nats.drained('S', 'c', brief), /not delivered yet: 1.*No client is waiting/);
  await assert.rejects(nats.drained('S', 'd', brief), /no consumer d.*consumers: c$/);
  await assert.rejects(nats.drained('T', 'c', brief), /no stream T.*streams: S$/);
  const consumer = await js.consumers.get('S', 'c');
  const first = await consumer.next();
  first?.working();
  first?.ack();
  await lost.done;
  await assert.rejects(other.done, /0 of 1 acknowledgements/);
  await assert.rejects(nats.drained('S', 'c', brief), /not acknowledged: 1/);
  await nats.clock.advance('31s', patient);
  const second = await consumer.next();
  assert.equal(second?.info.deliveryCount, 2);
  second.ack();
  await nats.drained('S', 'c', patient);
});

test('only the chosen replies are lost, and a request without responders is not one of them', async (t) => {
  const nats = await serverFor(t, {});
  const { nc } = await clientFor(t, nats.url);
  const losses = ['ask.*', 'ask.>'].map((subject) => nats.loseReplies(subject, patient));
  await assert.rejects(nc.request('ask.nobody', '', { ...patient }), /no responders/);
  nc.subscribe('ask.me', { callback: (_error, msg) => void msg.respond(msg.data) });
  const replies = nc.subscribe('back', { max: 1 });
  for (const text of ['1', '2', '3']) {
    nc.publish('ask.me', text, { reply: 'back' });
    for (const _ of [1, 2]) await nc.flush();
  }
  for (const { done } of losses) await done;
  for await (const reply of replies) assert.equal(reply.string(), '3');
  assert.throws(() => nats.loseReplies('$JS.API.DIRECT.GET.>'), /cannot lose/);
  assert.throws(() => nats.loseReplies('a', { count: 0 }), /the count must be/);
});

test('a wait ends when the server is closed', async (t) => {
  const nats = await serverFor(t, {});
  const waiting = assert.rejects(nats.subscribed('never', patient), /when the servers were closed/);
  await nats.close();
  await waiting;
});

test('the controls tell accounts and clients apart', async (t) => {
  const nats = await serverFor(t, { jetstream: true, config: accounts });
  const a = await clientFor(t, nats.url, { user: 'a', pass: 'p', name: 'worker' });
  const b = await clientFor(t, nats.url, { user: 'b', pass: 'p' });
  const [ofB, ofAll] = [nats.record('x', { account: 'B' }), nats.record('x')];
  for (const { js, jsm, nc } of [a, b]) {
    await jsm.streams.add({ name: 'S', subjects: ['x'] });
    await jsm.consumers.add('S', {
      durable_name: 'c',
      ack_policy: AckPolicy.Explicit,
      filter_subject: nc === a.nc ? 'x' : 'y',
    });
    await js.publish('x');
  }
  assert.deepEqual(
    [ofB, ofAll].map(({ messages }) => messages.map(({ account }) => account)),
    [['B'], ['A', 'B']],
  );
  await assert.rejects(nats.drained('S', 'c'), /the accounts A, B have a stream S/);
  await nats.drained('S', 'c', { account: 'B', ...patient });
  assert.throws(() => nats.record('x', { account: 'C' }), /must be one of .*A, B/);
  assert.throws(() => nats.disconnect({ name: 'wroker' }), /matches no client.*worker/);
  assert.equal(nats.disconnect({ name: 'worker' }), 1);
  await a.nc.closed();
  await b.nc.flush();
});
