// A reload that adds one account to many. Each has JetStream and a user.
import { readFileSync } from 'node:fs';
import { check } from '../client.mjs';

const loginOf = (n) => ({ user: `u${n}`, pass: `p${n}` });

/** Clients without a login, such as the bystander, belong to the first account. */
function configOf(count) {
  const accounts = Array.from(
    { length: count },
    (_, n) => `  A${n} { jetstream: enabled, users: [{ user: u${n}, password: p${n} }] }`,
  );
  return `accounts {\n${accounts.join('\n')}\n}\nno_auth_user: u0`;
}

export const reload = {
  name: 'reload',
  async run(trial) {
    const count = trial.scaled(900);
    await trial.start(configOf(count));
    const client = await trial.connect(trial.server, loginOf(count - 1));
    await client.addStream({ name: 'S', subjects: ['s'] });
    const isReloaded = () =>
      readFileSync(trial.server.logFile, 'utf8').includes('Reloaded server configuration');
    await trial.step(`add an account to ${count}`, async () => {
      trial.reload(configOf(count + 1));
      await client.until('the server has logged the reload', isReloaded, true);
      const added = await trial.connect(trial.server, loginOf(count));
      check('streams of the new account', (await added.api('INFO')).streams, 0);
      check('streams of an old account', (await client.api('INFO')).streams, 1);
    });
  },
};
