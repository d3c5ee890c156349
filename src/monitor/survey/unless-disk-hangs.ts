import { within } from '../../platform/waits.ts';
import type { MonitorContext } from '../context.ts';

const readMsMax = 2000;

/** A report must be able to say that the disk hangs, so it goes without the facts that it cannot read in time. */
export async function unlessDiskHangs<T>(
  context: MonitorContext,
  read: () => Promise<T>,
): Promise<T | undefined> {
  if (context.jetstream?.()?.hangError !== undefined) return undefined;
  return within(context.timers, readMsMax, read());
}
