// Consumers that are expensive to make.
import { check } from '../client.mjs';

const overlappingFiltersCode = 10138;

export const filters = {
  name: 'filters',
  async run(trial) {
    const count = trial.scaled(3000);
    const subjects = Array.from({ length: count }, (_, n) => `s.${n}`);
    await trial.start();
    const { client } = trial;
    await client.addStream({ name: 'S', subjects: ['s.>'] });
    await client.fill(2 * count, (n) => [`s.${n}`, 'x']);
    await trial.step(`a consumer with ${count} filters`, async () => {
      const info = await client.addConsumer('S', { name: 'many', filter_subjects: subjects });
      check('filters', info.config.filter_subjects.length, count);
      check('pending messages', info.num_pending, count);
    });
    await trial.step('refuse them with the last one twice', async () => {
      const config = { name: 'twice', filter_subjects: [...subjects, subjects.at(-1)] };
      const request = { stream_name: 'S', config };
      const { error } = await client.request('$JS.API.CONSUMER.CREATE.S.twice', request);
      check('the error code', error?.err_code, overlappingFiltersCode);
    });
  },
};

export const compressed = {
  name: 'compressed',
  async run(trial) {
    const subjects = 200;
    const total = trial.scaled(150_000, 2 * subjects);
    const body = 'v'.repeat(400);
    await trial.start();
    const { client } = trial;
    await client.addStream({ name: 'F', subjects: ['f.>'], compression: 's2' });
    await trial.step(`fill with ${total} messages`, async () => {
      await client.fill(total, (n) => [`f.${n % subjects}.cmd`, body + n]);
      await client.checkHolds('F', total);
    });
    await trial.step('10 consumers start in the middle', async () => {
      for (let k = 0; k < 10; k++) {
        const info = await client.addConsumer('F', {
          durable_name: `c${k}`,
          ack_policy: 'none',
          mem_storage: true,
          filter_subject: `f.${k}.>`,
          deliver_policy: 'by_start_sequence',
          opt_start_seq: total / 2 + 1,
        });
        check('pending messages', info.num_pending, total / 2 / subjects);
        // A delivery keeps its own subject, so it needs an inbox that no other request shares.
        const options = { timeout: client.patienceMs, noMux: true };
        const first = await client.nats.request(`$JS.API.CONSUMER.MSG.NEXT.F.c${k}`, '1', options);
        check('the first message', first.string().slice(body.length), String(total / 2 + k));
      }
    });
  },
};
