/** Keeps the receipts of restores with a stream, for commands that cannot write them into their backup. */
import type { JsAccount } from '../local/js-account.ts';
import type { Stream } from '../local/stream.ts';
import { restoredNote } from '../stream/restored-note.ts';

/** The oldest ones give way. */
export const receiptsMax = 32;
export const receiptLengthMax = 100;

const ofMemoryStreams = new WeakMap<Stream, readonly string[]>();

export async function receiptsOf(account: JsAccount, name: string): Promise<readonly string[]> {
  const stream = account.streams.get(name);
  if (stream === undefined) return [];
  if (stream.config.storage === 'memory') return ofMemoryStreams.get(stream) ?? [];
  const { disk, directory } = account.storeParts(name);
  return (await restoredNote.read(disk, directory)).receipts ?? [];
}

/** Resolves when it is durable. Rejects if this server does not have the stream. */
export function keepReceipt(account: JsAccount, name: string, receipt: string): Promise<void> {
  return account.life.change(account.js.isClustered ? name : undefined, async () => {
    const stream = account.streams.get(name);
    if (stream === undefined) throw new Error(`${account.host.serverName} has no such stream`);
    if (receipt === '' || receipt.length > receiptLengthMax)
      throw new Error(`a receipt must have 1 to ${receiptLengthMax} characters`);
    const others = (await receiptsOf(account, name)).filter((one) => one !== receipt);
    const receipts = [...others, receipt].slice(-receiptsMax);
    if (stream.config.storage === 'memory') return void ofMemoryStreams.set(stream, receipts);
    const { disk, directory } = account.storeParts(name);
    const { entry } = await restoredNote.read(disk, directory);
    await restoredNote.replace(disk, directory, { entry, receipts });
  });
}
