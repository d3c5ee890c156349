// A leaf node joins a hub with many subscriptions. Both run the same program; the hub is measured.
import { lastingPort } from '../../servers.mjs';

export const leaf = {
  name: 'leaf',
  async run(trial) {
    const total = trial.scaled(100_000);
    const hub = `127.0.0.1:${await lastingPort()}`;
    const monitor = `127.0.0.1:${await lastingPort()}`;
    const subjectOf = (n) => `device.${n}.cmd`;
    const reached = new Set();
    const callback = (_, message) => reached.add(message?.subject);
    await trial.start(`leafnodes { listen: "${hub}" }`);
    const { client } = trial;
    for (let n = 0; n < total; n++) client.nats.subscribe(subjectOf(n), { callback });
    await client.nats.flush();
    let joined;
    await trial.step(`join a hub with ${total} subscriptions`, async () => {
      const remotes = `leafnodes { remotes: [{ url: "nats://${hub}" }] }`;
      joined = await trial.startOther(`http: "${monitor}"\n${remotes}\n`);
      const hasAll = async () => {
        const { leafs } = await (await fetch(`http://${monitor}/leafz`)).json();
        return leafs?.[0]?.subscriptions >= total;
      };
      await client.until('the leaf node has all subscriptions', hasAll, true);
    });
    const { nats } = await trial.connect(joined);
    for (let n = 0; n < total; n++) nats.publish(subjectOf(n));
    await client.until('subscriptions that the leaf node reaches', () => reached.size, total);
  },
};
