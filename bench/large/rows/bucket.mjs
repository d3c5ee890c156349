// A key-value bucket with many keys. They are named `g<group>.k<member>`, in 100 groups.
import { jetstream } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { check } from '../client.mjs';

const groups = 100;
/** This prime spreads the gets over the whole bucket. */
const stride = 104_729;

const keyOf = (n) => `g${n % groups}.k${Math.floor(n / groups)}`;
const storedValue = (key) => key.padEnd(100, '.');
const buckets = ({ nats, patienceMs }) => new Kvm(jetstream(nats, { timeout: patienceMs }));

async function checkGet(kv, n) {
  const key = keyOf(n);
  check(`the value of ${key}`, (await kv.get(key))?.string(), storedValue(key));
}

/** Watches until the present values have arrived, which must be those of exactly `keys`. */
async function checkWatch(kv, filter, keys) {
  const missing = new Set(keys);
  for await (const entry of await kv.watch({ key: filter })) {
    check(`${filter} expects ${entry.key}`, missing.delete(entry.key), true);
    check(`the value of ${entry.key}`, entry.string(), storedValue(entry.key));
    if (entry.delta === 0) break;
  }
  check(`keys that ${filter} has missed`, missing.size, 0);
}

const times = (length, make) => Array.from({ length }, (_, i) => make(i));

export const bucket = {
  name: 'bucket',
  async run(trial) {
    const total = trial.scaled(500_000, 2 * groups);
    const gets = trial.scaled(5000);
    const members = total / groups;
    await trial.start();
    const kv = await buckets(trial.client).create('B', { history: 1 });
    await trial.step(`fill with ${total} keys`, async () => {
      await trial.client.fill(total, (n) => [`$KV.B.${keyOf(n)}`, storedValue(keyOf(n))]);
      await trial.client.checkHolds('KV_B', total);
    });
    await trial.step(`${gets} gets`, async () => {
      for (let i = 0; i < gets; i++) await checkGet(kv, (i * stride) % total);
    });
    await trial.step('10 watchers by prefix', async () => {
      const keysOf = (group) => times(members, (member) => `g${group}.k${member}`);
      await Promise.all(times(10, (group) => checkWatch(kv, `g${group}.>`, keysOf(group))));
    });
    await trial.step('20 watchers with * in front', async () => {
      const keysOf = (member) => times(groups, (group) => `g${group}.k${member}`);
      const watched = times(20, (i) => Math.floor((i * members) / 20));
      await Promise.all(watched.map((member) => checkWatch(kv, `*.k${member}`, keysOf(member))));
    });
    const verify = async () => {
      const { messages, num_subjects: keys } = await trial.client.state('KV_B');
      check('messages', messages, total);
      check('keys', keys, total);
      await checkGet(await buckets(trial.client).open('B', { allow_direct: true }), total / 2);
    };
    // The kill comes first, so that it follows the writes and finds no state of a clean stop.
    await trial.startAfterKill(verify);
    await trial.startAfterStop(verify);
  },
};
