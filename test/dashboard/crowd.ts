import { FakeContext } from '../../src/monitor/test-support/fake-context.ts';

/** Connections `device-1` to `device-<count>` without sockets, each with a subscription of its own. */
export function crowdOf(count: number): FakeContext {
  const context = new FakeContext();
  for (let i = 1; i <= count; i++) {
    const connection = context.connect([`devices.${i}`]);
    connection.options = { ...connection.options, name: `device-${i}` };
    connection.inMsgs = (i * 7919) % count;
  }
  return context;
}
