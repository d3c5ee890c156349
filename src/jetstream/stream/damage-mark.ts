/**
 * A store mends itself by forgetting what it cannot read. A replica must not take that for its state: a file beside
 * the stream's definition says that it is to be repaired from its peers, however often the server starts before that.
 */

import { storeNames } from '../../store/format/meta-files.ts';
import type { StreamContext } from './stream-context.ts';

export const damageMarkName = 'damaged.tnatsd';
/** The same of a replica that can be read, and has other messages than its peers. */
export const outvotedMarkName = 'outvoted.tnatsd';

/** Consumers report their damage to the stream, too. */
export function isOfMessages({ file }: { readonly file: string }): boolean {
  return file.split('/')[3] === storeNames.messages;
}

/** Resolves when the mark is durable, or the disk has refused it. */
export async function markDamaged(
  { account, config, replica }: Pick<StreamContext, 'account' | 'config' | 'replica'>,
  name = damageMarkName,
): Promise<void> {
  if (config.storage !== 'file') return;
  if (config.num_replicas <= 1 && replica === undefined) return;
  const { committer, path } = account.storeParts(config.name);
  await new Promise<void>((done) =>
    committer.enlist({
      collect: (batch) => batch.replace(`${path}/${name}`, Buffer.from('to be repaired\n')),
      onCommitted: done,
      onFailed: () => done(),
    }),
  );
}
