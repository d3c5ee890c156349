// The same clients as main.go, with the official JavaScript client.
import { openSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { jetstream } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';

const [role, file, name, ...urls] = process.argv.slice(2);
const journal = openSync(file, 'a');
const note = (...words) => writeSync(journal, `${words.join(' ')}\n`);
const below = (n) => Math.floor(Math.random() * n);
const timeout = 1000;
const wrongLastSequence = 10_071;

async function open(url) {
  const faithful = { maxReconnectAttempts: -1, reconnectTimeWait: 100, ignoreClusterUpdates: true };
  const options = { servers: url.split(','), waitOnFirstConnect: true, ignoreAuthErrorAbort: true };
  return jetstream(await connect({ ...options, ...faithful }), { timeout });
}

async function handle(message) {
  note('got', name, message.seq, message.subject);
  await pause(below(6));
  const [kind, mayFail] = [message.string(), message.info.deliveryCount < 3];
  if (kind === 'nak' || (mayFail && below(10) === 0)) return message.nak();
  if (mayFail && below(20) === 0) return message.nak(100);
  note(kind === 'term' ? 'term' : 'ack', name, message.seq);
  return kind === 'term' ? message.term('poison') : message.ack();
}

async function work(url) {
  const js = await open(url);
  for (let consumer; ;) {
    try {
      consumer ??= await js.consumers.get('JOBS', 'work');
      note('pull', name);
      for await (const message of await consumer.fetch({ max_messages: 5, expires: timeout }))
        await handle(message);
    } catch {
      await pause(100);
    }
  }
}

async function perform(kv, kind, key, value, revision) {
  if (kind === 'put') return { value, revision: await kv.put(key, value) };
  if (kind === 'update') return { value, revision: await kv.update(key, value, revision) };
  const entry = await kv.get(key);
  return { value: entry?.string() ?? 'missing', revision: entry?.revision };
}

/** Reads by direct get and through the API, in turns. */
async function use(user, url, bucket) {
  const kvm = new Kvm(await open(url));
  const ways = await Promise.all(
    [true, false].map((allow_direct) => kvm.open(bucket, { allow_direct })),
  );
  const seen = new Map();
  for (let n = 0; ; n++) {
    const [id, key] = [`${user}-${n}`, `k${below(3)}`];
    const last = seen.get(key);
    const kind = last === undefined ? 'get' : ['get', 'get', 'get', 'put', 'update'][below(5)];
    note('call', id, bucket, kind, key, last?.value);
    try {
      seen.set(key, await perform(ways[n % 2], kind, key, id, last?.revision));
      note('return', id, seen.get(key).value);
    } catch (error) {
      if (error.code === wrongLastSequence) note('return', id, 'refused');
    }
    await pause(20 + below(40));
  }
}

for (const [i, url] of urls.entries()) {
  if (role === 'work') void work(url);
  else for (const bucket of ['STRONG', 'PLAIN']) void use(`${name}${i}${bucket}`, url, bucket);
}
process.stdin.on('end', () => process.exit()).resume();
