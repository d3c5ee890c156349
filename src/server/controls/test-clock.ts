/** Moves the wall clock of JetStream, and has the servers do what has become due. */
import { checkOptions, durationMs } from './arguments.ts';
import type { Deadline } from './deadline.ts';
import type { Rig } from './rig.ts';
import { Settler } from './settle.ts';
import type { TestClock } from './test-api.ts';

/** Times are stored as nanoseconds in 63 bits, which end in the year 2262. */
const latestMs = Date.UTC(2200, 0);

export function testClockOf(rig: Rig): TestClock {
  const nowMs = (): number => rig.offset.nowMs;
  return {
    now: () => new Date(nowMs()),
    async advance(by, options = {}) {
      const ms = durationMs('the time to advance by', by);
      const { timeout } = checkOptions(options, 'timeout');
      if (nowMs() + ms > latestMs) throw new RangeError('the clock cannot go beyond the year 2200');
      if (!rig.members.some(({ server }) => server.options.jetstream.enabled))
        throw new Error(
          'clock.advance() moves the clock of JetStream, which is off. Start the server with { jetstream: true }',
        );
      const call = `clock.advance('${by}')`;
      const settler = new Settler(rig, call, timeout);
      // An acknowledgement that is on its way still counts.
      await settler.recover();
      const jump = rig.offset.jump(ms);
      for (const { run } of rig.running) run.timers.onJump(jump);
      await settler.settle();
      await finishOverdue(rig, settler, rig.deadline(call, timeout));
    },
  };
}

/** Much work is done in pieces, with a timer between them. A server without a leader cannot do it. */
async function finishOverdue(rig: Rig, settler: Settler, deadline: Deadline): Promise<void> {
  for (;;) {
    const late = rig.connected.filter(({ run }) => run.timers.hasOverdue);
    if (late.length === 0 || rig.missing !== undefined) return;
    deadline.check(`${late[0]?.server.serverName} has not done all that is due. See its log`);
    for (const { run } of late) run.timers.fireAll('overdue');
    await settler.settle();
  }
}
