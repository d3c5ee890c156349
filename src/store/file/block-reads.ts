/** Hot: reads messages as their blocks have them, so an offloaded one is a stub. */
import type { StoredMsg } from '../stored-msg.ts';
import type { MessageReads, ReadResult } from '../stream-store.ts';
import type { Queries } from './queries.ts';
import type { Reader } from './reader.ts';
import type { Searches } from './searches.ts';
import type { StoreCore } from './store-core.ts';

interface BlockReadsParts {
  readonly core: StoreCore;
  readonly reader: Reader;
  readonly searches: Searches;
  readonly queries: Queries;
}

export class BlockReads implements MessageReads {
  private readonly parts: BlockReadsParts;
  private readonly reader: Reader;

  constructor(parts: BlockReadsParts) {
    this.parts = parts;
    this.reader = parts.reader;
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.reader.read(sequence, into);
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    return this.reader.readNext(from, filters, into);
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    return this.reader.readLast(filter, into);
  }

  async warm(sequence: number): Promise<void> {
    const block = this.parts.core.blockOf(sequence);
    if (block !== undefined) await this.parts.searches.loadRecord(block, sequence);
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    return this.parts.searches.warmNext(from, this.reader.filterSets.of(filters), isWanted);
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    return this.parts.searches.warmLast(filter, isWanted);
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.parts.queries.multiLast(filters, upTo, max);
  }
}
