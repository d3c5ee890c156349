/** A leaf node without a cluster that is told to extend its hub. It does not if that would cost it or the hub anything. */

import { ownerFile } from '../../jetstream/context/owner-file.ts';
import { storedStreams } from '../../jetstream/context/stored-streams.ts';
import type { Options } from '../../options/types.ts';
import type { Disk } from '../../platform/disk.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { systemAccountOf } from '../logins/account-rules.ts';

/** Why it runs a JetStream of its own, and how to go on. Undefined: it extends. Rejects with the error of the disk. */
export async function whyLeafNodeRunsAlone(
  options: Options,
  disk: Disk,
  storeDir: string,
): Promise<string | undefined> {
  if (options.serverName === '')
    return "each start would add a member to the hub's meta group. Set 'server_name' on this server";
  const meta = `${storeDir}/${systemAccountOf(options)}/${storeNames.groups}/${storeNames.metaGroup}`;
  if ((await disk.stat(meta)) !== undefined) return undefined;
  for (const { account, stream, path } of await storedStreams(disk, storeDir)) {
    if ((await ownerFile.read(disk, path)).owner === 'offered') continue;
    return `this server has its own streams, such as '${account} > ${stream}'. To keep this JetStream separate, give it its own domain. To join the hub with the existing streams, stop the server and run "tnatsd store adopt"`;
  }
  return undefined;
}
