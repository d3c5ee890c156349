/** The flags that decide what is copied from the bucket. `tnatsd restore --bucket` and `tnatsd offload restore` share them. */
import { isOffloadId } from '../../../store/lineage.ts';
import { type CommandLine, durationFlag } from '../../command-line.ts';
import type { RestoreRequest } from './restore-context.ts';

export const bucketFlags = {
  switches: ['allow-gaps', 'skip-damaged', 'no-limits', 'apply-limits', 'include-removed'],
  valued: ['sd', 'store_dir', 'until', 'exclude'],
} as const;

export const bucketFlagsUsage = `    -sd, --store_dir <dir>  The store directory, if it is not the one in the configuration file
    --allow-gaps            Accept ranges of sequences that no object covers
    --skip-damaged          Leave out the messages that cannot be read from any object
    --until <sequence>      Leave out later messages
    --exclude <names>       Ignore these objects, separated by commas
    --no-limits             Remove max_age, max_msgs and max_bytes from the configuration
    --apply-limits          Let the limits remove the oldest messages, if there are too many
    --include-removed       Also restore deleted and purged messages that the objects still have`;

/** Throws for a wrong value. */
export function restoreRequestOf(line: CommandLine, id: string): RestoreRequest {
  const { flags } = line;
  return {
    id,
    storeDir: flags.get('sd') ?? flags.get('store_dir'),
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
  if (!isOffloadId(id)) throw new Error(`"${id}" is not an id: "offload list" shows the ids`);
  return id;
}

export function bucketTimeoutFlag(line: CommandLine): number {
  return durationFlag(line, 'timeout') ?? 60_000;
}

function untilFlag({ flags }: CommandLine): number | undefined {
  const text = flags.get('until');
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new Error(`--until takes a sequence of at least 1, not "${text}"`);
}
