/** Loads the S3 client and the rest of offloading, only for a server that has an `offload` block. */

import { isDeepStrictEqual } from 'node:util';
import type { ServerNetwork } from '../../connection/server-network.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DeletionMark } from '../../store/deletion-marks.ts';
import { streamFolders } from '../../store/format/meta-files.ts';
import { historiesOf } from '../../store/lineage.ts';
import * as lateOffload from './offload-starts.ts';

/** It sends no request. Call it before the streams are opened. */
export async function openOffload(
  js: JetStream,
  platform: Platform,
  network: ServerNetwork,
): Promise<void> {
  const { options, logger } = js.host;
  const settings = options.jetstream.offload;
  if (settings === undefined || options.onlyFolds === true) return;
  if (network.openHttp === undefined) throw new Error('this network has no HTTP');
  const { bucket, endpoint } = settings;
  const folder = await platform.machine.identifyFolder?.(js.storeDir);
  js.offload = new lateOffload.OffloadService({
    platform,
    settings,
    cache: js.offloadCache,
    starts: lateOffload.startsOf(platform, network.openHttp.bind(network)),
    logger,
    server: {
      place: `${platform.machine.hostName()}:${js.storeDir}`,
      folder,
      cluster: js.isClustered ? options.cluster.name || 'without a name' : '',
    },
    marks: js.deletionMarks,
    keptMs: () => js.deletedStreams?.configuredMs ?? 0,
    isGone: (mark) => isGone(js, mark),
  });
  logger.notice(
    `Streams can be offloaded to the bucket ${bucket} at ${endpoint}. This feature is a preview`,
  );
}

/** Call it after a reload. That has made sure that the bucket is the same. */
export function reloadOffload(js: JetStream): void {
  const settings = js.host.options.jetstream.offload;
  if (settings === undefined || js.offload === undefined) return;
  const isSame = isDeepStrictEqual(settings, js.offload.rules);
  // The file may have other certificates now.
  if (isSame && settings.caFile === '') return;
  js.offload.reload(settings);
  if (isSame) return;
  for (const account of js.accounts.values())
    for (const stream of account.streams.values()) stream.offload?.onReload();
  js.host.logger.notice('Reloaded: JetStream offload');
}

/** A folder of that name which is not open may still be the stream: it may be offline, or its account may not be loaded. */
async function isGone(js: JetStream, { id, account, stream }: DeletionMark): Promise<boolean> {
  const { disk } = js.host;
  const open = js.account(account)?.streams.get(stream);
  if (open?.offload && historiesOf(open.offload.lineage).includes(id)) return false;
  for (const name of streamFolders) {
    const folder = `${js.storeDir}/${account}/${name}`;
    if ((await disk.stat(folder)) === undefined) continue;
    const isOpen = open?.account.storeParts(stream).directory === `${folder}/${stream}`;
    if (!isOpen && (await disk.stat(`${folder}/${stream}`)) !== undefined) return false;
    await disk.syncDirectory(folder);
  }
  await js.committer.syncAll?.();
  return true;
}
