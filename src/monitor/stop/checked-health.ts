/**
 * The health of this server, for another server that wants to stop. An idle server does not know that its disk hangs or fails,
 * so it first writes to the journal, which all its groups share.
 */
import { fileErrorText } from '../../base/error-text.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { within } from '../../platform/waits.ts';
import type { MonitorContext } from '../context.ts';
import { healthzInTurns, wholeHealth } from '../healthz.ts';
import { permitsOf } from './stop-permits.ts';

const writeTimeoutMs = 2000;
/** The journal has reserved its space, so a small write succeeds even if no stream can grow. */
const freeBytesMin = 1 << 20;

/** Responds as to a request for the detailed /healthz, and adds `disk_error` and `stop_permits`. */
export async function sendCheckedHealth(context: MonitorContext, reply: string): Promise<void> {
  const disk_error = context.notReady() === undefined ? await diskError(context) : undefined;
  const healthz = await healthzInTurns(context, wholeHealth);
  const data = { ...healthz, disk_error, stop_permits: permitsOf(context).report() };
  context.systemLine?.()?.respond(reply, JSON.stringify({ data }));
}

async function diskError(context: MonitorContext): Promise<string | undefined> {
  const cluster = clusterOf(context.jetstream?.());
  if (cluster === undefined) return undefined;
  const { js, groups } = cluster;
  if (js.hangError !== undefined) return 'its disk hangs';
  const outcome = await within(context.timers, writeTimeoutMs, groups.tryDisk());
  if (outcome === undefined) return `its disk did not sync within ${writeTimeoutMs / 1000} s`;
  const error = outcome === 'synced' ? js.committer.refusal : outcome;
  if (error !== undefined) return `its disk refuses writes: ${fileErrorText(error)}`;
  const freeBytes = context.availableBytes?.(js.storeDir) ?? freeBytesMin;
  return freeBytes < freeBytesMin || js.fullError !== undefined ? 'its disk is full' : undefined;
}
