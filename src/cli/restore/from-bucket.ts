/** Copies a stream from the bucket into the quarantine of the server on this machine, from where it is restored like any other copy. */
import { bucketFolderPrefix } from '../../jetstream/recovery/recovery-protocol.ts';
import { orphansFolder } from '../../jetstream/replication/quarantine.ts';
import { readOptions } from '../check-config.ts';
import { withCommandHost } from '../offload/command-host.ts';
import { findHistory } from '../offload/restore/find-history.ts';
import type { RestoreRequest } from '../offload/restore/restore-context.ts';
import { restoreFromBucket } from '../offload/restore/restore-from-bucket.ts';
import { say } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';
import type { FoundCopy } from './choose-copy.ts';
import { findCopies } from './find-copies.ts';
import type { Provider } from './restore-copy.ts';

/** If the id of `given` is empty, the history is found by the names of the account and the stream. */
export function fromBucket(to: Destination, configFile: string, given: RestoreRequest): Provider {
  const isCopied = ({ entry }: FoundCopy): boolean =>
    entry.startsWith(`${orphansFolder}/${bucketFolderPrefix}${given.id}`);
  return async (copies) => {
    const earlier = copies.find(isCopied);
    if (earlier !== undefined) {
      say(`Using ${earlier.entry} on ${earlier.server}, which an earlier attempt has copied.`);
      return earlier;
    }
    await copyToQuarantine(to, configFile, given);
    const copy = (await findCopies(to)).copies.find(isCopied);
    if (copy !== undefined) return copy;
    throw new Error(
      `the stream was copied, but no server of the context "${to.login.context}" has reported the copy: start the server of ${configFile}, check the context, and repeat the command`,
    );
  };
}

async function copyToQuarantine(
  { login, stream }: Destination,
  configFile: string,
  given: RestoreRequest,
): Promise<void> {
  const options = readOptions(configFile);
  const settings = options.jetstream.offload;
  if (settings === undefined)
    throw new Error(`${configFile} has no offload block inside jetstream`);
  await withCommandHost(settings, async (host) => {
    const request = { ...given, account: login.account, liveStream: stream };
    const context = { host, settings, options, request };
    request.id ||= await findHistory(context);
    await restoreFromBucket(context);
  });
}
