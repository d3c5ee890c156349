/** What nats-server before 2.10 has stored, and only a nats-server brings up to date. Nothing is changed before this look. */
import { mapConcurrently } from '../../base/concurrently.ts';
import { storedStreams } from '../../jetstream/context/stored-streams.ts';
import type { Disk } from '../../platform/disk.ts';
import { namesIn, visibleFoldersIn } from '../../platform/files/read-if-there.ts';
import { JetStreamStartError } from './jetstream-start-error.ts';
import { describeMisplacedAccounts } from './misplaced-accounts.ts';

const together = 32;
const step = 'Start nats-server 2.10 or newer on the store';

/** Rejects with JetStreamStartError, or the error of the disk. */
export async function refuseOldLayouts(
  disk: Disk,
  storeDir: string,
  hasMqtt: boolean,
): Promise<void> {
  const streams = await storedStreams(disk, storeDir);
  // Before 2.2.3 the accounts lay directly in `store_dir`. Clients would fill an empty store, and two stores cannot be merged.
  if (
    streams.length === 0 &&
    (await visibleFoldersIn(disk, storeDir)).every((name) => name === 'jetstream')
  ) {
    const misplaced = await describeMisplacedAccounts(disk, storeDir);
    if (misplaced !== undefined) throw new JetStreamStartError(misplaced);
  }
  await mapConcurrently(streams, together, async ({ account, stream, path }) => {
    const label = `stream '${account} > ${stream}'`;
    if (hasMqtt && /^\$MQTT_sess_\w{8}$/.test(stream)) {
      throw new JetStreamStartError(
        `${label} is the MQTT session of one device, in the format of nats-server before 2.7. ${step}, and connect any device of that account`,
      );
    }
    const names = await namesIn(disk, `${path}/msgs`);
    // Only these say which messages were deleted, until a newer server has written its index.
    if (!names.includes('index.db') && names.some((name) => /^\d+\.idx$/.test(name))) {
      throw new JetStreamStartError(
        `${label} has index files of nats-server before 2.10. ${step}, and shut it down cleanly`,
      );
    }
  });
}
