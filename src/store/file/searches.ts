/**
 * Continues the searches that the reader (reader.ts) could not finish in memory.
 *
 * A search keeps its position while it waits for the disk, so it reads each segment once, however small the cache is and
 * whoever else is searching. It ends with an error when the store is closed, and without a result when its caller does
 * not want it any more.
 */
import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import { StoreClosedError } from '../stream-store.ts';
import type { Block } from './block.ts';
import { type IndexRows, memoryOfRows } from './block-index/rows.ts';
import type { Loader } from './loader.ts';
import { isMiss, type Miss } from './miss.ts';
import type { Reader } from './reader.ts';
import type { RecordPlace } from './single-records.ts';
import type { StoreCore } from './store-core.ts';

const always = (): boolean => true;

function placeAt(rows: IndexRows, row: number): RecordPlace {
  return {
    sequence: rows.sequenceOf(row),
    position: rows.positions[row]!,
    size: rows.sizes[row]!,
    subjectSize: rows.subjectSizeOf(row),
  };
}

/** The positions of the live messages in these rows, from row `from` on. */
function placesFrom(block: Block, rows: IndexRows, from: number): RecordPlace[] {
  const places: RecordPlace[] = [];
  for (
    let row = rows.rowFrom(from);
    row < rows.count && places.length < storeSizes.placesPerRead;
    row++
  ) {
    const sequence = rows.sequenceOf(row);
    if (block.holds(sequence)) places.push(placeAt(rows, row));
  }
  return places;
}

export class Searches {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly blindReads = new WeakMap<FilterSet, { number: number; count: number }>();

  constructor(core: StoreCore, reader: Reader, loader: Loader) {
    this.core = core;
    this.reader = reader;
    this.loader = loader;
  }

  /** Gets what a search has missed. */
  load({ need, block, sequence, filter }: Miss): Promise<void> {
    const { core, loader } = this;
    if (core.closed) return Promise.reject(new StoreClosedError());
    if (need === 'turn') return core.turns.next();
    if (need === 'index') return this.reader.indexes.load(block, filter);
    if (need === 'segment') return loader.load(block, sequence);
    return filter.all ? this.loadRecord(block, sequence) : this.loadMatch(block, sequence, filter);
  }

  /** Loads a message that is wanted by its sequence. If the block's index is in memory, nothing but its record is read. */
  async loadRecord(block: Block, sequence: number): Promise<void> {
    const { indexes, all } = this.reader;
    if (this.gainsFromIndex(block)) await indexes.load(block, all);
    const rows = indexes.rowsOf(block);
    const row = rows?.rowFrom(sequence) ?? 0;
    const place = rows?.sequenceOf(row) === sequence ? placeAt(rows, row) : undefined;
    await this.loader.loadSingle(block, sequence, place);
  }

  /** Loading an index pays after some reads, unless the indexes of the other blocks push it out of the cache again. */
  private gainsFromIndex(block: Block): boolean {
    const { msgs, subjects, cache } = this.core;
    if ((block.singleReads + 1) % storeSizes.singlesPerIndex !== 0) return false;
    return memoryOfRows(msgs, subjects.index.size) <= cache.bytesMax / 2;
  }

  /** The same for a read, which a store that is about to close does not wait for. */
  loadForRead(miss: Miss): Promise<void> {
    return this.core.isClosing ? Promise.reject(new StoreClosedError()) : this.load(miss);
  }

  private loadMatch(block: Block, sequence: number, set: FilterSet): Promise<void> {
    const { indexes } = this.reader;
    const rows = indexes.matches(block, set);
    if (rows !== undefined)
      return this.loadPlaces(block, sequence, placesFrom(block, rows, sequence));
    const known = this.blindReads.get(set);
    const count = known?.number === block.number ? known.count : 0;
    const isDue = count === storeSizes.blindReads && indexes.isWorthLoading(block, set);
    this.blindReads.set(set, { number: block.number, count: isDue ? 0 : count + 1 });
    return isDue ? indexes.load(block, set) : this.loader.loadSingle(block, sequence);
  }

  /** Reads a match and the next ones by themselves, unless they are so close together that their segment costs less. */
  private async loadPlaces(
    block: Block,
    sequence: number,
    places: readonly RecordPlace[],
  ): Promise<void> {
    const near = places[storeSizes.nearPlaces];
    const isDense =
      near !== undefined && near.position - places[0]!.position < storeSizes.segmentBytes / 2;
    if (!isDense && (await this.core.cache.singles.readPlaces(block, places))) return;
    await this.loader.load(block, sequence);
  }

  /** Afterwards `BlockReads.readNext` from the same sequence begins at the result. */
  async warmNext(from: number, set: FilterSet, isWanted = always): Promise<void> {
    const { reader, core } = this;
    let at = set.searchedTo(from);
    for (;;) {
      const result = reader.nextRecord(at, set);
      if (isMiss(result)) at = result.sequence;
      else at = result === 'ok' ? reader.sequence : core.lastSequence + 1;
      if (!isMiss(result) || !isWanted()) break;
      const listing = result.need === 'turn' ? undefined : reader.indexes.plans.onMiss(set);
      await (listing ?? this.loadForRead(result));
    }
    if (set.all || at <= from) return;
    set.noteSearched(from, at);
    reader.filterSets.keep(set);
  }

  /** Afterwards `Reader.last` has a result. It keeps its position in the table of subjects. */
  async warmLast(filter: string, isWanted = always): Promise<void> {
    const { reader } = this;
    for (;;) {
      const result = reader.last(filter);
      if ((result !== 'unknown' && !isMiss(result)) || !isWanted()) return;
      if (isMiss(result)) await this.loadForRead(result);
      else {
        const set = reader.filterSets.ofOne(filter);
        await reader.lasts.search(set, (subject) => this.lastOf(subject, isWanted));
        if (this.core.isClosing) throw new StoreClosedError();
        reader.filterSets.keep(set);
      }
    }
  }

  /** The sequence of a subject's last message; 0 if it has none, undefined if the result is not wanted any more. */
  async lastOf(subject: string, isWanted = always): Promise<number | undefined> {
    const { subjects } = this.core;
    for (let entry = subjects.find(subject); entry >= 0; entry = subjects.find(subject)) {
      const known = subjects.index.lastSequence(entry);
      if (known > 0) return known;
      const result = this.reader.lastOf(entry, subject);
      if (!isMiss(result)) return subjects.index.lastSequence(entry);
      if (!isWanted()) return undefined;
      await this.loadForRead(result);
    }
    return 0;
  }

  /** The sequence of a subject's last message up to a bound; 0 if there is none. */
  async lastUpTo(subject: string, upTo: number): Promise<number> {
    const { reader } = this;
    const { subjects } = this.core;
    const last = (await this.lastOf(subject)) ?? 0;
    if (last <= upTo) return last;
    for (let at = upTo; ;) {
      const entry = subjects.find(subject);
      const result = entry < 0 ? 'none' : reader.lastOfUpTo(entry, subject, at);
      if (!isMiss(result)) return result === 'ok' ? reader.sequence : 0;
      at = result.sequence;
      await this.loadForRead(result);
    }
  }
}
