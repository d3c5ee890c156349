/**
 * A store mends itself by forgetting what it cannot read. A replica must not take that for its state: a file beside
 * the stream's definition says that it is to be repaired from its peers, however often the server starts before that.
 * A stream without peers gets another file, which only keeps the finding.
 */

import { commitAlone } from '../../store/commit/commit-alone.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import type { StreamContext } from './stream-context.ts';

export const damageMarkName = 'damaged.tnatsd';
/** The text of that file if no damage was found, and the replica only has fewer messages than another. */
export const lackingMarkText = 'to fetch messages that another replica has\n';
/** The same of a replica that can be read, and has other messages than its peers. */
export const outvotedMarkName = 'outvoted.tnatsd';
/** Of a stream with one replica. `damageMarkName` would keep it from leading once it gets empty peers. */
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
export async function markDamaged(
  stream: MarkedStream,
  name = damageMarkName,
  text = 'to be repaired\n',
): Promise<void> {
  if (!isAlone(stream)) await writeMark(stream, name, text);
}

/** Resolves as `markDamaged` does. */
export function markLost(stream: MarkedStream): Promise<void> {
  return writeMark(stream, lostMarkName, 'messages were lost to damaged files\n');
}

export async function isMarkedLost({ account, config }: MarkedStream): Promise<boolean> {
  if (config.storage !== 'file') return false;
  const { disk, directory } = account.storeParts(config.name);
  return (await disk.stat(`${directory}/${lostMarkName}`)) !== undefined;
}

async function writeMark(stream: MarkedStream, name: string, text: string): Promise<void> {
  const { account, config } = stream;
  if (config.storage !== 'file') return;
  const { committer, path } = account.storeParts(config.name);
  const bytes = Buffer.from(text);
  await commitAlone(committer, (batch) => batch.replace(`${path}/${name}`, bytes)).catch(() => {});
}
