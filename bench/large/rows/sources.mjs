// One stream that copies many others.
const body = 'v'.repeat(128);

export const sources = {
  name: 'sources',
  async run(trial) {
    const count = trial.isQuick ? 5 : 50;
    const total = trial.scaled(60_000, count);
    const origins = Array.from({ length: count }, (_, i) => ({ name: `O${i}` }));
    const make = (n) => [`O${n % count}.data`, body];
    await trial.start();
    for (const { name } of origins) await trial.client.addStream({ name, subjects: [`${name}.>`] });
    await trial.client.fill(total, make);
    await trial.step(`copy ${total} messages of ${count} streams`, async () => {
      await trial.client.addStream({ name: 'ALL', sources: origins });
      await trial.client.untilHolds('ALL', total);
    });
    // The start is over when each source has delivered one more message.
    await trial.startAfterKill(async () => {
      await Promise.all(origins.map((_, n) => trial.client.request(...make(n))));
      await trial.client.untilHolds('ALL', total + count);
    });
    // A source that began too early would have added copies by now.
    await trial.client.checkHolds('ALL', total + count);
  },
};
