/**
 * The readers that a server still had when it stopped, as when a whole cluster stops. They are unhosted after its next start, so their
 * clients go on. The file is only a hint: without it they start again when they miss their heartbeats.
 *
 *     JSON { "readers": [entry, …] }
 */
import { listOf } from '../../../base/foreign-json.ts';
import { SmallFile } from '../../../store/small-file.ts';
import type { JetStream } from '../../local/jetstream.ts';
import { decodeEntry, encodeEntry, type ReaderEntry } from './reader-entry.ts';

const file = new SmallFile<readonly ReaderEntry[]>({
  name: 'readers.tnatsd',
  ifMissing: [],
  ifDamaged: [],
  decode: ({ readers }) => listOf(readers).flatMap((row) => decodeEntry(row) ?? []),
  encode: (entries) => ({ readers: entries.map(encodeEntry) }),
});

/** Never rejects. An encrypted store gets no such file, because it would show subjects. */
export async function saveReaders(js: JetStream, entries: readonly ReaderEntry[]): Promise<void> {
  if (entries.length > 0 && js.encryption === undefined)
    await file.commit(js.committer, js.host.systemAccount.name, entries);
}

/** Empties the file, so that a later crash does not bring these readers back. Never rejects. */
export async function takeSavedReaders(js: JetStream): Promise<readonly ReaderEntry[]> {
  const { disk, systemAccount } = js.host;
  const entries = await file.read(disk, `${js.storeDir}/${systemAccount.name}`).catch(() => []);
  if (entries.length > 0) void file.commit(js.committer, systemAccount.name, []);
  return entries;
}
