/** For tests: lets a seed choose small values for the store's sizes (sizes.ts), as FoundationDB does with its knobs. */
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { storeSizes } from '../sizes.ts';

type Sizes = typeof storeSizes;

const usual: Sizes = { ...storeSizes };

/** A new size does not compile until it has small values here. */
const small: Record<
  Exclude<keyof Sizes, keyof typeof smallOfSecondGenerator>,
  readonly number[]
> = {
  removalsPerPiece: [1, 2, 7],
  expiriesPerCall: [1, 3, 20],
  changesPerBatch: [1, 5, 30],
  goneNotesBytes: [1, 300, 2000],
  blockBytes: [700, 2500, 9000],
  drainedBlockBytes: [100, 1500],
  compactBytesMin: [1, 600],
  missingPerBlock: [1, 10],
  indexDelayMs: [20, 1500],
  subjectsPerIndexDelay: [2, 10],
  changesPerIndex: [3, 10, 30],
  changesPerSubject: [0, 0, 1],
  indexedBytesMin: [1, 1, 600],
  indexHeadBytes: [8, 200],
  cacheBytes: [1, 3000, 12_000],
  segmentBytes: [150, 500, 1500],
  pressedSegmentBytes: [100],
  firstSegmentBytes: [64],
  busyBytes: [200, 2000],
  singleRecords: [1, 4],
  singleReads: [1, 3],
  placesPerRead: [1, 4, 16],
  nearPlaces: [1, 3],
  blindReads: [1, 2],
  densePerSegment: [1, 4],
  listedPerSubject: [1, 3],
  listedPerKey: [1, 4],
  listedPerStream: [0, 20],
  fewSubjects: [1, 3],
  passesPerPiece: [1, 6],
  missesBeforeIndex: [1, 2],
  newestMessages: [1, 8],
  searchedSubjects: [0, 2],
  subjectsAtOnce: [1, 3],
  filterSets: [1, 4],
  slabRows: [16, 32],
  slabBytes: [2048, 4096],
  deferredBytes: [1, 3000],
};

/** These are chosen by a generator of their own, so that the seeds which tests have pinned keep their other sizes and their steps. */
const smallOfSecondGenerator = {
  holdMs: [0, 3, 20],
  subjectsAhead: [2, 100],
  cutMsgsMin: [1, 4, 20],
  recountedMsgs: [0, 10, 50],
  searchedAboveLimit: [0, 1],
  headsAhead: [0, 2],
  openedTogether: [1, 3],
  singleBytes: [60, 200],
  keptSingleBytes: [300, 1000],
  recentSegments: [1, 3],
  singlesPerLoad: [2, 5],
  decodedAhead: [1, 3],
  denseFilters: [1, 2],
  filtersPerSegment: [1, 2],
  comparedFilters: [0, 1],
  probedSubjects: [1, 2],
  listedAtOnce: [0, 4],
  loadsBeforeList: [1, 1, 3],
  listStepsPerLoad: [2, 50],
  listShare: [0.5, 4],
  matchLists: [1, 2],
  unusedListMs: [1, 500],
  objectBytes: [500, 4000],
  objectSegmentBytes: [1, 300, 1500],
  objectCacheBytes: [20_000, 60_000],
  segmentsAhead: [1, 6],
  segmentsPerRequest: [1, 3],
  matchesAhead: [1, 4],
  offloadPieceBytes: [2000, 20_000],
  offloadDelayMs: [1, 10],
  standInMs: [200, 3000],
  deadBytes: [1, 2000, 10_000],
  deadBytesBehind: [20_000, 100_000],
  listedAtStartBytes: [1, 5000],
  singlesPerIndex: [1, 3],
};

/** Each size keeps its usual value in one run of so many, so that small and usual sizes also meet. */
const usualOneIn = 6;

/** Runs `play` with these sizes. They belong to the process, so nothing else may use a store meanwhile. */
export async function withSizes<T>(sizes: Partial<Sizes>, play: () => Promise<T>): Promise<T> {
  Object.assign(storeSizes, sizes);
  try {
    return await play();
  } finally {
    Object.assign(storeSizes, usual);
  }
}

/** The same with small sizes that the seed chooses. */
export function withSmallSizes<T>(random: SimRandom, play: () => Promise<T>): Promise<T> {
  const sizes = { ...usual };
  const choose = (from: SimRandom, table: Record<string, readonly number[]>): void => {
    for (const [name, values] of Object.entries(table)) {
      const value = from.pick(values);
      if (from.below(usualOneIn) !== 0) sizes[name as keyof Sizes] = value;
    }
  };
  choose(random, small);
  choose(new SimRandom(random.seed).fork('long changes'), smallOfSecondGenerator);
  return withSizes(sizes, play);
}

/** For the simulator, in which half of the seeds have small sizes. */
export function withSizesOfSeed<T>(seed: number, play: () => Promise<T>): Promise<T> {
  const random = new SimRandom(seed).fork('sizes');
  return random.chance(0.5) ? withSmallSizes(random, play) : play();
}
