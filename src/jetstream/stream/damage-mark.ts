/**
 * A store mends itself by forgetting what it cannot read. A stream without peers goes on with the rest, and a file beside its
 * definition keeps the finding until the operator accepts the loss. A replica has a fault instead (replica-file.ts).
 */

import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { commitAlone } from '../../store/commit/commit-alone.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import type { StreamContext } from './stream-context.ts';

export const lostMarkName = 'lost.tnatsd';

type MarkedStream = Pick<StreamContext, 'account' | 'config' | 'replica'>;

export function isAlone({ config, replica }: MarkedStream): boolean {
  return config.num_replicas <= 1 && replica === undefined;
}

/** Consumers report their damage to the stream, too. */
export function isOfMessages({ file }: { readonly file: string }): boolean {
  return file.split('/')[3] === storeNames.messages;
}

/** Resolves when the mark is durable, or the disk has refused it. */
export async function markLost({ account, config }: MarkedStream): Promise<void> {
  if (config.storage !== 'file') return;
  const { committer, path } = account.storeParts(config.name);
  const bytes = Buffer.from('messages were lost to damaged files\n');
  const file = `${path}/${lostMarkName}`;
  await commitAlone(committer, (batch) => batch.replace(file, bytes)).catch(() => {});
}

export async function isMarkedLost({ account, config }: MarkedStream): Promise<boolean> {
  if (config.storage !== 'file') return false;
  const { disk, directory } = account.storeParts(config.name);
  return (await disk.stat(`${directory}/${lostMarkName}`)) !== undefined;
}

/** Rejects with the error of the disk. */
export function unmarkLost({ account, config }: MarkedStream): Promise<void> {
  const { committer, disk, directory, path } = account.storeParts(config.name);
  return committer.remove([`${path}/${lostMarkName}`], async () => {
    await removeIfThere(disk, `${directory}/${lostMarkName}`);
  });
}
