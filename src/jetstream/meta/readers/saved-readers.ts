/**
 * The readers that a server had when it stopped or crashed. They are unhosted after its next start, so their clients go on even if no
 * other server remembers them. The file is only a hint: without it they start again when they miss their heartbeats.
 *
 * A clean shutdown saves all readers that could not move. While the server runs, the file has only the ordered readers whose client
 * has stayed for a while, so short reads write nothing. It follows their positions with a pause between two writes.
 *
 *     JSON { "readers": [entry, …] }, or in an encrypted store { "key": key file, "sealed": that list }, both in base64
 */
import { type Json, listOf, parseJson, textOf } from '../../../base/foreign-json.ts';
import { eachInPieces, inTurns, turnsOfAccount } from '../../../platform/work-turns.ts';
import { nextKey, openWithAnyKey, unlessMalformed } from '../../../store/keys/keyring.ts';
import { SmallFile } from '../../../store/small-file.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { HostedReader } from './hosted-reader.ts';
import { decodeEntry, encodeEntry, type ReaderEntry } from './reader-entry.ts';

const file = new SmallFile<Json | string>({
  name: 'readers.tnatsd',
  ifMissing: {},
  ifDamaged: {},
  decode: (json) => json,
});

/** The pause between two writes grows with the file. */
const pauseMs = { least: 1000, perReader: 1 } as const;
const pieceEntries = 256;

export class SavedReaders {
  private readonly js: JetStream;
  /** The readers that had a client at the last look. */
  private present = new Set<HostedReader>();
  /** Those in the file, with their `version`. Undefined: it has others, or could not be written. */
  private saved: Map<HostedReader, number> | undefined = new Map();
  private writing: Promise<unknown> | undefined;
  private dueMs = 0;
  private isClosed = false;

  constructor(js: JetStream) {
    this.js = js;
  }

  private get folder(): string {
    return `${this.js.storeDir}/${this.js.host.systemAccount.name}`;
  }

  private get keyScope() {
    return { account: this.js.host.systemAccount.name, context: file.name };
  }

  /** Never rejects. */
  async open(): Promise<ReaderEntry[]> {
    const json = await file.read(this.js.host.disk, this.folder).catch(() => ({}));
    const rows = typeof json === 'string' ? [] : listOf(this.unseal(json));
    if (rows.length > 0) this.saved = undefined;
    return rows.flatMap((row) => decodeEntry(row) ?? []);
  }

  private unseal({ readers, key, sealed }: Json): unknown {
    const { encryption } = this.js;
    if (encryption === undefined || sealed === undefined) return readers;
    const opened = openWithAnyKey(encryption, this.keyScope, Buffer.from(textOf(key), 'base64'));
    const list = unlessMalformed(() =>
      opened?.storeKey.open(Buffer.from(textOf(sealed), 'base64')),
    );
    return list && parseJson(list.toString());
  }

  /** Call it regularly, but not while readers from before the start wait for a host. */
  look(readers: Iterable<HostedReader>): void {
    const nowMs = this.js.host.clock.monotonicMs();
    if (nowMs < this.dueMs || this.writing !== undefined || this.isClosed) return;
    const { present: before, saved } = this;
    this.present = new Set();
    const wanted = new Map<HostedReader, number>();
    let isSame = true;
    for (const reader of readers) {
      if (reader.hasOrderedClient) this.present.add(reader);
      // A client may be away for a moment, and one that pulls has no request between two of them.
      const stays = saved?.has(reader) ?? reader.consumer.ordered !== undefined;
      if (!stays && !(before.has(reader) && this.present.has(reader))) continue;
      wanted.set(reader, reader.version);
      isSame &&= saved?.get(reader) === reader.version;
    }
    this.dueMs = nowMs + pauseMs.least;
    if (isSame && wanted.size === saved?.size) return;
    this.dueMs += pauseMs.perReader * wanted.size;
    const entries = [...wanted.keys()].map((reader) => reader.savedEntry());
    this.writing = this.write(entries).then((isWritten) => {
      this.saved = isWritten ? wanted : undefined;
      this.writing = undefined;
    });
  }

  /** Saves these instead, for good. Never rejects. */
  async close(entries: readonly ReaderEntry[]): Promise<void> {
    this.isClosed = true;
    await this.writing;
    if (entries.length > 0 || this.saved?.size !== 0) await this.write(entries);
  }

  /** Resolves with whether the disk took it. */
  private async write(entries: readonly ReaderEntry[]): Promise<boolean> {
    const { host } = this.js;
    const rows: string[] = [];
    const encode = (entry: ReaderEntry): void => void rows.push(JSON.stringify(encodeEntry(entry)));
    const turns = turnsOfAccount({ name: host.systemAccount.name, host });
    await inTurns(turns, eachInPieces(entries, pieceEntries, encode));
    return file.replace(host.disk, this.folder, this.seal(`[${rows.join()}]`)).then(
      () => true,
      () => false,
    );
  }

  private seal(list: string): Json | string {
    const { encryption, host } = this.js;
    if (encryption === undefined) return `{"readers":${list}}`;
    const { key, file: keyFile } = nextKey(undefined, encryption, this.keyScope, host.random);
    const sealed = key.seal(Buffer.from(list), host.random);
    return { key: keyFile.toString('base64'), sealed: sealed.toString('base64') };
  }
}
