/** Hot: reads messages as their blocks have them, so an offloaded one is a stub. */
import type { StoredMsg } from '../stored-msg.ts';
import type { MessageReads, ReadResult } from '../stream-store.ts';
import type { Queries } from './queries.ts';
import type { Reader } from './reader.ts';
import type { Searches } from './searches.ts';
import type { StoreCore } from './store-core.ts';

export class BlockReads implements MessageReads {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly searches: Searches;
  private readonly queries: Queries;

  constructor(core: StoreCore, reader: Reader, searches: Searches, queries: Queries) {
    this.core = core;
    this.reader = reader;
    this.searches = searches;
    this.queries = queries;
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.reader.take(this.reader.locate(sequence), into);
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    const { reader } = this;
    const set = reader.filterSets.of(filters);
    if (set.all) return reader.take(reader.nextOfAll(from), into);
    const result = reader.take(reader.nextRecord(set.searchedTo(from), set), into);
    if (result !== 'cold') set.forgetSearch(from);
    return result;
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    const result = this.reader.last(filter);
    return result === 'unknown' ? 'cold' : this.reader.take(result, into);
  }

  async warm(sequence: number): Promise<void> {
    const block = this.core.blockOf(sequence);
    if (block !== undefined) await this.searches.loadRecord(block, sequence);
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    return this.searches.warmNext(from, this.reader.filterSets.of(filters), isWanted);
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    return this.searches.warmLast(filter, isWanted);
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.queries.multiLast(filters, upTo, max);
  }
}
