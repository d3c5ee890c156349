/**
 * A store mends itself by forgetting what it cannot read. A stream without peers goes on with the rest, and a file beside its
 * definition keeps the finding until the operator accepts the loss. A replica has a fault instead (replica-file.ts).
 */

import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import { commitAlone } from '../../store/commit/commit-alone.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import type { DamageReport } from '../../store/stream-store.ts';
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

/** `lost` is not empty. */
export function lossText(lost: DamageReport['lost']): string {
  const count = lost.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const first = lost.reduce((least, one) => Math.min(least, one.first), Infinity);
  const last = lost.reduce((most, one) => Math.max(most, one.last), 0);
  if (count === 1) return `Message ${first} is lost`;
  return `${count} messages from sequence ${first} to ${last} are lost`;
}

/** Names the messages that a stream has lost, also before this start. Undefined: there are none, or the loss was accepted. */
export function lossOf(stream: {
  readonly losses: readonly string[] | undefined;
}): string | undefined {
  return stream.losses && (stream.losses.join('. ') || 'The log of its server says which are lost');
}

/** `losses` are results of `lossText`. Resolves when the mark is durable, or the disk has refused it. */
export async function markLost(
  { account, config }: MarkedStream,
  losses: readonly string[],
): Promise<void> {
  if (config.storage !== 'file') return;
  const { committer, path } = account.storeParts(config.name);
  const bytes = Buffer.from(['messages were lost to damaged files', ...losses, ''].join('\n'));
  const file = `${path}/${lostMarkName}`;
  await commitAlone(committer, (batch) => batch.replace(file, bytes)).catch(() => {});
}

/** Undefined: there is no mark. */
export async function markedLosses({
  account,
  config,
}: MarkedStream): Promise<string[] | undefined> {
  if (config.storage !== 'file') return undefined;
  const { disk, directory } = account.storeParts(config.name);
  const mark = await readIfThere(disk, `${directory}/${lostMarkName}`);
  return mark
    ?.toString()
    .split('\n')
    .filter((line) => /^[\w ]+ lost$/.test(line));
}

/** Rejects with the error of the disk. */
export function unmarkLost({ account, config }: MarkedStream): Promise<void> {
  const { committer, disk, directory, path } = account.storeParts(config.name);
  return committer.remove([`${path}/${lostMarkName}`], async () => {
    await removeIfThere(disk, `${directory}/${lostMarkName}`);
  });
}
