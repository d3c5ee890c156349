/** The results of a search in memory (reader.ts). */
import type { FilterSet } from '../filter-set.ts';
import type { Block } from './block.ts';

/** What a search needs before it can go on. `Searches.load` gets it. */
export interface Miss {
  /** `record` is only that message. `turn` is nothing from disk: the search was long, and goes on in a later turn. */
  readonly need: 'segment' | 'record' | 'index' | 'turn';
  readonly block: Block;
  /** The search has come this far. */
  readonly sequence: number;
  readonly filter: FilterSet;
}

export type Search = 'ok' | 'none' | 'damaged' | Miss;

export const isMiss = (result: unknown): result is Miss => typeof result === 'object';
