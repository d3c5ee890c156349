// A server joins one with many subscriptions, by a route or a gateway, and is killed. Then the subscribers leave.
// Both servers run the same program; the one with the subscriptions is measured, and the stalls of both count.
import { lastingPort } from '../../servers.mjs';

const address = async () => `127.0.0.1:${await lastingPort()}`;
const subjectOf = (n) => `device.${n}.cmd`;

/** `blockOf(name, listen, other)` is a server's configuration; `countOf(page)` how many subscriptions it was told of. */
function linkRow(name, page, blockOf, countOf) {
  async function run(trial) {
    const total = trial.scaled(100_000);
    const [first, second, monitor] = [await address(), await address(), await address()];
    const reached = new Set();
    const callback = (_, message) => reached.add(message?.subject);
    // JetStream in a cluster would need a quorum.
    trial.server = await trial.startOther(blockOf('A', first));
    const client = await trial.connect(trial.server);
    const { nats: devices } = await trial.connect(trial.server);
    for (let n = 0; n < total; n++) devices.subscribe(subjectOf(n), { callback });
    await devices.flush();
    const told = async () => countOf(await (await fetch(`http://${monitor}/${page}`)).json());
    let joined;
    await trial.step(`join a server with ${total} subscriptions`, async () => {
      joined = await trial.startOther(`http: "${monitor}"\n${blockOf('B', second, first)}\n`);
      await client.until('it has all subscriptions', async () => (await told()) >= total, true);
    });
    const { nats } = await trial.connect(joined);
    for (let n = 0; n < total; n++) nats.publish(subjectOf(n));
    await client.until('subscriptions that the other server reaches', () => reached.size, total);
    const before = await told();
    await trial.step('their client leaves', async () => {
      await devices.close();
      await client.until('they are withdrawn', async () => (await told()) <= before - total, true);
    });
    for (let n = 0; n < total; n++) nats.subscribe(subjectOf(n), { callback });
    await nats.flush();
    const hasResponder = () =>
      client.nats.request(subjectOf(total - 1), '', { timeout: 100 }).then(
        () => true,
        (error) => error.name === 'TimeoutError',
      );
    await client.until('the subscriptions of the other server are known', hasResponder, true);
    await trial.step(`a server with ${total} subscriptions is killed`, async () => {
      process.kill(joined.pid, 'SIGKILL');
      await client.until('they are forgotten', hasResponder, false);
    });
  }
  return { name, run };
}

const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);

export const route = linkRow(
  'route',
  'routez',
  (_name, listen, other) =>
    `cluster { name: C, listen: "${listen}", routes: [${other ? `"nats://${other}"` : ''}] }`,
  ({ routes = [] }) =>
    sum(routes.filter(({ account }) => !account).map((one) => one.subscriptions)),
);

export const gateway = linkRow(
  'gateway',
  'gatewayz?acc_name=$G',
  (name, listen, other) => {
    const gateways = other ? `{ name: A, url: "nats://${other}" }` : '';
    return `gateway { name: ${name}, listen: "${listen}", gateways: [${gateways}] }`;
  },
  ({ outbound_gateways: outbound }) => outbound?.A?.accounts?.[0]?.num_subs ?? 0,
);
