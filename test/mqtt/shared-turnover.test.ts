/** The last member of a shared subscription leaves while the next one joins. */

import { scenarios } from './harness/scenarios.ts';

scenarios('turnover of a shared subscription', {}, (it) => {
  it.ours('the new member gets all that is published after its SUBACK', async (w) => {
    const publisher = await w.connect();
    for (let round = 0; round < 24; round++) {
      const [topic, filter] = [`t${round}`, `$share/g/t${round}`];
      const [last, next] = [await w.subscriber(filter, 1), await w.connect()];
      await last.leave();
      // Each round joins at another step of the departure.
      for (let i = 0; i < round; i++) await next.ping();
      await next.subscribe(filter, 1);
      await publisher.publish(topic, 'x', 1);
      await next.gets(`${topic}=x q1`);
    }
  });
});
