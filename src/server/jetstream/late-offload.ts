/** Loads the S3 client and the rest of offloading, only for a server that has an `offload` block. */

import type { ServerNetwork } from '../../connection/server-network.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { emptyTls } from '../../options/default-options.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DeletionMark } from '../../store/deletion-marks.ts';
import { streamFolders } from '../../store/format/meta-files.ts';
import { historiesOf } from '../../store/lineage.ts';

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
  const { OffloadService } = await import('../../store/offload/offload-service.ts');
  const { caFile, bucket, endpoint } = settings;
  const http = await network.openHttp(caFile === '' ? undefined : { ...emptyTls(), caFile });
  js.offload = new OffloadService({
    platform,
    settings,
    http,
    logger,
    server: {
      place: `${platform.machine.hostName()}:${js.storeDir}`,
      cluster: js.isClustered ? options.cluster.name || 'without a name' : '',
    },
    marks: js.deletionMarks,
    isGone: (mark) => isGone(js, mark),
  });
  logger.notice(
    `Streams can be offloaded to the bucket ${bucket} at ${endpoint}. This feature is a preview`,
  );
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
