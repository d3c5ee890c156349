// The backup of a bucket with many keys.
import { check } from '../client.mjs';

export const backup = {
  name: 'backup',
  async run(trial) {
    const keys = trial.scaled(300_000);
    await trial.start();
    const { client } = trial;
    await client.addStream({ name: 'KV_B', subjects: ['$KV.B.>'], max_msgs_per_subject: 1 });
    await client.fill(keys, (n) => [`$KV.B.key.${n}`, `value ${n}`.padEnd(100, '.')]);
    await trial.step(`back up ${keys} keys`, async () => {
      const chunks = client.nats.subscribe('chunks', { timeout: client.patienceMs });
      const { state } = await client.api('STREAM.SNAPSHOT.KV_B', { deliver_subject: 'chunks' });
      check('messages', state.messages, keys);
      let bytes = 0;
      for await (const chunk of chunks) {
        if (chunk.data.length === 0) {
          check('the backup ended with an error', chunk.headers?.code >= 400, false);
          break;
        }
        bytes += chunk.data.length;
        chunk.respond();
      }
      check('there is a byte for each key', bytes >= keys, true);
    });
  },
};
