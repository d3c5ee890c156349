/** Copies a stream from the bucket into the quarantine of the server on this machine, from where it is restored like any other copy. */

import { bucketFolderPrefix } from '../../jetstream/recovery/recovery-protocol.ts';
import type { CopyReport } from '../../jetstream/replication/check/copy-report.ts';
import { orphansFolder } from '../../jetstream/replication/quarantine.ts';
import { readOptions } from '../check-config.ts';
import { withCommandHost } from '../offload/command-host.ts';
import {
  checkNoOtherHistory,
  findHistory,
  streamOfHistory,
} from '../offload/restore/find-history.ts';
import type { RestoreContext, RestoreRequest } from '../offload/restore/restore-context.ts';
import { restoreFromBucket } from '../offload/restore/restore-from-bucket.ts';
import { planRestore } from '../offload/restore/restore-plan.ts';
import { entryOfCopy } from '../offload/restore/target-store.ts';
import { SourceBucket } from '../offload/source-bucket.ts';
import { meantStream } from '../stream-names.ts';
import { say } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';
import { findCopies, locateCopies } from './find-copies.ts';
import { type CopyDestination, type Provider, restoreCopy } from './restore-copy.ts';

/** If the id of `given` is empty, the history is found by the names of the account and the stream. */
export async function restoreFromHistory(
  to: CopyDestination,
  configFile: string,
  given: RestoreRequest,
): Promise<void> {
  const found = await locateCopies(to);
  // If the servers know nothing of the name, only the S3 bucket can tell whether it is that of an object store.
  const { id, stream } = found.isKnown
    ? { id: given.id, stream: found.stream }
    : await withBucket(to, configFile, given, identify);
  const destination = { ...to, stream };
  await restoreCopy(destination, found, fromBucket(destination, configFile, { ...given, id }));
}

async function identify(context: RestoreContext): Promise<{ id: string; stream: string }> {
  const { host, settings, request } = context;
  const { id, liveStream = '', timeoutMs } = request;
  if (id === '') return findHistory(context);
  const stream = await streamOfHistory(new SourceBucket(settings, host, timeoutMs), id);
  return { id, stream: meantStream(liveStream, [stream]) };
}

function fromBucket(to: Destination, configFile: string, given: RestoreRequest): Provider {
  const offers = (entry: string): boolean =>
    entry.startsWith(`${orphansFolder}/${bucketFolderPrefix}${given.id}`);
  const isCopied = ({ entry }: CopyReport): boolean => offers(entry);
  const provide = async (copies: readonly CopyReport[]): Promise<CopyReport> => {
    const earlier = copies.find(isCopied);
    if (earlier !== undefined) {
      await withBucket(to, configFile, given, (context) => checkEarlierCopy(context, earlier));
      say(`Using ${earlier.entry} on ${earlier.server}, which an earlier attempt has copied.`);
      return earlier;
    }
    await withBucket(to, configFile, given, async (context) => {
      const id = given.id || (await findHistory(context)).id;
      await restoreFromBucket({ ...context, request: { ...context.request, id } });
    });
    const copy = (await findCopies(to)).copies.find(isCopied);
    if (copy !== undefined) return copy;
    throw new Error(
      `the stream was copied, but no server of ${to.login.origin} has reported the copy: start the server of ${configFile}, check the context, and repeat the command`,
    );
  };
  const flagsOf = async (): Promise<string> =>
    `--id ${(await withBucket(to, configFile, given, identify)).id}`;
  return { provide, flagsOf, offers };
}

/** A copy stays in the quarantine after --append and --as. Rejects unless it is what this command would copy now. */
async function checkEarlierCopy(
  context: RestoreContext,
  { entry, server }: CopyReport,
): Promise<void> {
  const { host, settings, request } = context;
  const [id = ''] = entry.slice(`${orphansFolder}/${bucketFolderPrefix}`.length).split(/[-/]/);
  if (request.id === '') await checkNoOtherHistory(context, id);
  const bucket = new SourceBucket(settings, host, request.timeoutMs);
  const { last } = await planRestore({ ...context, request: { ...request, id } }, bucket);
  if (!entry.startsWith(`${entryOfCopy(id, last)}/`))
    throw new Error(
      `an earlier command has left a copy on ${server} that does not end at sequence ${last}: remove it with "tnatsd store delete -sd <dir> '${entry}'", and repeat this command with --id ${id}`,
    );
}

function withBucket<Result>(
  { login, stream }: Destination,
  configFile: string,
  given: RestoreRequest,
  work: (context: RestoreContext) => Promise<Result>,
): Promise<Result> {
  const options = readOptions(configFile);
  const settings = options.jetstream.offload;
  if (settings === undefined)
    throw new Error(`${configFile} has no offload block inside jetstream`);
  const request = { ...given, account: login.account, liveStream: stream };
  return withCommandHost(settings, (host) => work({ host, settings, options, request }));
}
