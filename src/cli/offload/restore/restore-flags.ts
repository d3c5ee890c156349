/** The flags that decide what is copied from the bucket. `tnatsd restore --bucket` and `tnatsd offload restore` share them. */
import { isOffloadId } from '../../../store/lineage.ts';
import { type CommandLine, durationFlag, UsageError } from '../../command-line.ts';
import type { RestoreRequest } from './restore-context.ts';

/** Throws for a wrong value. */
export function restoreRequestOf(line: CommandLine, id: string): RestoreRequest {
  const { flags } = line;
  return {
    id,
    storeDir: flags.get('store_dir'),
    account: flags.get('account'),
    allowsGaps: flags.has('allow-gaps'),
    skipsDamaged: flags.has('skip-damaged'),
    liftsLimits: flags.has('no-limits'),
    appliesLimits: flags.has('apply-limits'),
    includesRemoved: flags.has('include-removed'),
    until: untilFlag(line),
    excluded: flags.get('exclude')?.split(',') ?? [],
    timeoutMs: bucketTimeoutFlag(line),
  };
}

export function checkedId(id = ''): string {
  if (!isOffloadId(id)) throw new UsageError(`"${id}" is not an id: "offload list" shows the ids`);
  return id;
}

export function bucketTimeoutFlag(line: CommandLine): number {
  return durationFlag(line, 'timeout') ?? 60_000;
}

function untilFlag({ flags }: CommandLine): number | undefined {
  const text = flags.get('until');
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new UsageError(`--until takes a sequence of at least 1, not "${text}"`);
}
