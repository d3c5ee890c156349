// Reading and removing a small part of a large stream.
import { randomBytes } from 'node:crypto';
import { jetstream } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { check } from '../client.mjs';

const perSubject = 50;
/** Half of each body is random, so that compression has something to do and something to win. */
const noise = randomBytes(1 << 16).toString('hex');
const bodyOf = (n, bytes) => noise.substr((n * 257) % 100_000, bytes / 2).padEnd(bytes, '.');

/** Reads all that a consumer with this configuration has, as an ordered consumer does, and checks how many that are. */
async function replay(client, config, wanted) {
  const { nats, patienceMs } = client;
  const inbox = `replay.${randomBytes(6).toString('hex')}`;
  const subscription = nats.subscribe(inbox, { timeout: patienceMs });
  const made = await client.addConsumer('E', {
    name: 'replay',
    deliver_subject: inbox,
    ack_policy: 'none',
    mem_storage: true,
    flow_control: true,
    idle_heartbeat: 5e9,
    ...config,
  });
  check('pending messages', made.num_pending + made.delivered.consumer_seq, wanted);
  let seen = 0;
  for await (const message of subscription) {
    if (message.headers?.code === 100) message.respond();
    else if (++seen === wanted) break;
  }
  await client.api('CONSUMER.DELETE.E.replay');
}

async function startFilled(trial, { compression, key }, total, make) {
  await trial.start('', key && `key: ${key}`);
  await trial.client.addStream({ name: 'E', subjects: ['e.>'], compression });
  await trial.step(`fill with ${total} messages`, async () => {
    await trial.client.fill(total, make);
    await trial.client.checkHolds('E', total);
  });
}

/** The 40 events of an order lie close together. */
async function runOrders(trial, kind) {
  const orders = trial.scaled(5000, 50);
  const idOf = (n) => Math.floor(n / 2000) * 50 + (n % 50);
  await startFilled(trial, kind, orders * 40, (n) => [`e.${idOf(n)}.changed`, bodyOf(n, 500)]);
  const loadOrders = async (stride) => {
    for (let k = 1; k <= 10; k++) {
      await replay(trial.client, { filter_subject: `e.${(k * stride) % orders}.*` }, 40);
    }
  };
  await trial.step('load 10 orders of 40 events', () => loadOrders(1931));
  await trial.startAfterKill(() => trial.client.checkHolds('E', orders * 40));
  await trial.coolDown();
  await trial.step('load 10 orders with a cold cache', () => loadOrders(1933));
}

/** The 50 messages of a device are spread over the whole stream. A site has a hundredth of the devices. */
async function runDevices(trial, kind) {
  const devices = trial.scaled(10_000, 100);
  const total = devices * perSubject;
  const subjectOf = (device) => `e.${device % 100}.${device}`;
  const fromMiddle = { deliver_policy: 'by_start_sequence', opt_start_seq: total / 2 + 1 };
  const readDevice = (device) =>
    replay(trial.client, { filter_subject: subjectOf(device), ...fromMiddle }, perSubject / 2);
  await startFilled(trial, kind, total, (n) => [subjectOf(n % devices), bodyOf(n, 1024)]);
  await trial.step('read 5 devices from the middle', async () => {
    for (let k = 1; k <= 5; k++) await readDevice(k * 17);
  });
  await trial.step('read 1 % of the devices from the middle', () =>
    replay(trial.client, { filter_subject: 'e.7.*', ...fromMiddle }, total / 200),
  );
  await trial.step('purge 5 devices', async () => {
    for (let k = 1; k <= 5; k++) {
      const { purged } = await trial.client.api('STREAM.PURGE.E', { filter: subjectOf(k * 2) });
      check('purged messages', purged, perSubject);
    }
  });
  const deletes = Math.min(5000, total / 100);
  await trial.step(`${deletes} deletes`, async () => {
    for (let k = 0; k < deletes; k++) {
      const seq = ((k * 7919) % (total / 100)) * 100 + 100;
      await trial.client.api('STREAM.MSG.DELETE.E', { seq, no_erase: true });
    }
  });
  await trial.startAfterKill(() => trial.client.checkHolds('E', total - deletes - 5 * perSubject));
  await trial.step('read one device after that start', () => readDevice(11));
  await trial.coolDown();
  await trial.step('read 5 devices with a cold cache', async () => {
    for (let k = 1; k <= 5; k++) await readDevice(k * 12 + 1);
  });
}

const kinds = { '': {}, '-s2': { compression: 's2' }, '-encrypted': { key: 'bench' } };
const inAllKinds = (name, run) =>
  Object.entries(kinds).map(([suffix, kind]) => ({
    name: name + suffix,
    run: (trial) => run(trial, kind),
  }));

export const orders = inAllKinds('orders', runOrders);
export const devices = inAllKinds('devices', runDevices);

export const files = {
  name: 'files',
  async run(trial) {
    const names = Array.from({ length: trial.scaled(40) }, (_, n) => `file${n}`);
    const data = randomBytes(3e6);
    await trial.start();
    const { nats, patienceMs } = trial.client;
    const store = await new Objm(jetstream(nats, { timeout: patienceMs })).create('O');
    for (const name of names) await store.putBlob({ name }, data);
    await trial.step(`get ${names.length} objects of 3 MB`, async () => {
      for (const name of names) check(name, data.equals(await store.getBlob(name)), true);
    });
    await trial.step('delete them', async () => {
      for (const name of names) await store.delete(name);
      await trial.client.checkHolds('OBJ_O', names.length);
    });
  },
};
