/**
 * A replica that is taken out of its cluster, by `tnatsd store detach` or into quarantine, gets what only its Raft logs
 * have. The logs stay where they are, and the owner file no longer names them afterwards.
 */

import { visibleFoldersIn } from '../../platform/files/read-if-there.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { ownerFile } from '../context/owner-file.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import { recoverConsumers } from '../local/recover-consumers.ts';
import type { Stream } from '../local/stream.ts';
import { openStream, prepareStream } from '../local/stream-life.ts';
import type { DetachedCopy } from '../local/unopened-replicas.ts';
import { recordedLogOf, recordLog, replayConsumerLog } from './consumer/consumer-log.ts';
import type { FormerLog } from './driver/former-log.ts';
import { openFormerLog } from './driver/open-group-files.ts';
import { retireTree } from './quarantine.ts';
import { replayStreamLog } from './stream/replay-stream-log.ts';

/**
 * Nobody has the stream or its logs open. Resolves with its configuration, which the log may have changed. Rejects with the
 * error of the disk or of an entry; it can be tried again.
 */
export async function completeCopy(account: JsAccount, copy: DetachedCopy): Promise<StreamConfig> {
  // It is no replica any more, should a crash come in between: it may get entries that were never committed.
  await markDetached(account, copy.config.name, copy.logName);
  const config = await replayLogs(account, copy);
  await markDetached(account, copy.config.name);
  await retire(account, config.name);
  return config;
}

/**
 * Does the same, but leaves the owner file of the stream as it is. This is for a stream that the cluster has deleted:
 * after a crash its files must still be known as those of that stream, or a new stream of the name could take them over.
 */
export async function replayLogs(
  account: JsAccount,
  copy: DetachedCopy,
  onWhole?: (stream: Stream) => void,
): Promise<StreamConfig> {
  const { js } = account;
  // Consumers are opened when the stream is whole, or they would be taken back to its earlier end.
  const config = await whileOpen(account, copy, async (stream) => {
    const log = await findLog(js, copy.logName);
    await prepareStream(stream);
    if (log !== undefined) await replayStreamLog(stream, log);
  });
  await whileOpen(account, { ...copy, config }, async (stream) => {
    await completeConsumers(stream);
    onWhole?.(stream);
  });
  return config;
}

async function completeConsumers(stream: Stream): Promise<void> {
  await recoverConsumers(stream);
  await prepareStream(stream);
  for (const consumer of [...stream.consumers]) {
    const name = await recordedLogOf(stream, consumer.name);
    if (name === undefined) continue;
    const log = await findLog(stream.account.js, name);
    if (log !== undefined) await replayConsumerLog(consumer, log);
    await recordLog(consumer, undefined);
  }
}

async function whileOpen(
  account: JsAccount,
  { config, createdNs }: DetachedCopy,
  work: (stream: Stream) => Promise<void>,
): Promise<StreamConfig> {
  await retire(account, config.name);
  const stream = await openStream(account, config, createdNs, { isReplica: true });
  try {
    await work(stream);
  } finally {
    await stream.stop(false);
  }
  return stream.config;
}

/** Opening a stream removes temporary files, so none may be in use. */
function retire(account: JsAccount, name: string): Promise<void> {
  const { disk, committer, path } = account.storeParts(name);
  return retireTree({ disk, committer, storeDir: account.js.storeDir }, path);
}

/** The system account of the cluster may have had any name. */
async function findLog(js: JetStream, name: string): Promise<FormerLog | undefined> {
  const { committer, storeDir, encryption } = js;
  const { disk, clock, timers, random, logger } = js.host;
  const store = { disk, clock, timers, random, logger, committer, storeDir, encryption };
  for (const accountName of await visibleFoldersIn(disk, storeDir)) {
    const log = await openFormerLog({ ...store, accountName }, name);
    if (log !== undefined) return log;
  }
  return undefined;
}

async function markDetached(account: JsAccount, stream: string, logName?: string): Promise<void> {
  const { path } = account.storeParts(stream);
  if (!(await ownerFile.commit(account.js.committer, path, { owner: 'detached', logName })))
    throw new Error(`${path}/${ownerFile.name} could not be written`);
}
