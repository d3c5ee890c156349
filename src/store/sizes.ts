/**
 * Every size and threshold at which the store takes another path. The server never changes them. Tests let their seed
 * shrink them (test-support/shrink-sizes.ts), so that a stream of 200 messages takes the paths of a stream of 5 GB.
 *
 * No result may depend on these numbers, only the time and memory that it takes. Read them where they are needed, and do
 * not copy them into a constant.
 */
export const storeSizes = {
  // ---- changes ----

  /** A long change, such as a purge or a lowered limit, removes this many messages before it lets others run. */
  removalsPerPiece: 2048,
  /** Acknowledgements wait this long for a purge or a new configuration. Then they overtake it. */
  holdMs: 250,
  /** They wait again when the messages that have overtaken it have this many subjects, which take about 300 MB. */
  subjectsAhead: 2 ** 22,
  /** This many messages or more are removed from the front by blocks. Fewer are removed one by one. */
  cutMsgsMin: 1024,
  /** If such a removal leaves no more messages than this, it counts their subjects instead of the removed ones. */
  recountedMsgs: 100_000,
  /** A lowered limit searches for the messages of this many subjects. For more, it goes through the stream once. */
  searchedAboveLimit: 8,
  /** One call of `expire` removes this many messages. */
  expiriesPerCall: 1000,
  /** A commit batch takes about this many changes of a stream, unless very many wait. Applying and acknowledging them takes 20 ms. */
  changesPerBatch: 4096,
  /** The journal's record of what limits removed is moved to `tnatsd-gone.db` when it has this many bytes. */
  goneNotesBytes: 64 << 10,

  // ---- blocks ----

  /** No block is larger, whatever the stream's configuration suggests. */
  blockBytes: 8 << 20,
  /** A last block without messages is replaced by a new one when it is larger. */
  drainedBlockBytes: 1 << 20,
  /** A smaller block is not worth compacting, because a file takes a page of the disk anyway. */
  compactBytesMin: 4 << 10,
  /** Compaction waits until it can free more than this. That is more than a block, so a stream that shrinks from the front needs none. */
  deadBytes: 8 << 20,
  /** When it could free more than this, publishers wait as long as they make the stream's files grow. */
  deadBytesBehind: 32 << 20,
  /** A block ends when it spans this many missing sequences. */
  missingPerBlock: 65_536,
  /** The delay between a change and the next write of index.db. */
  indexDelayMs: 120_000,
  /** With more subjects, which take about 25 ms to encode, that delay grows in proportion. */
  subjectsPerIndexDelay: 50_000,
  /** A large stream also writes index.db after this many changes, or this many for each of its subjects if that is more. */
  changesPerIndex: 200_000,
  changesPerSubject: 4,

  /** A smaller block gets no index of its own, because it takes no longer to read than an index. */
  indexedBytesMin: 256 << 10,
  /** The first read of a block's index takes this many bytes, which is usually enough for its head. */
  indexHeadBytes: 24 << 10,
  /** A search that has to read the head of an index reads those of this many blocks together. */
  headsAhead: 8,
  /** A start opens this many blocks together. */
  openedTogether: 16,

  // ---- the cache ----

  cacheBytes: 32 << 20,
  /** A segment ends at this size. The chunks of an object store have 128 KiB, and fit into one with their subject. */
  segmentBytes: 129 << 10,
  /** The same while the cache is too full. */
  pressedSegmentBytes: 16 << 10,
  /** The first segment of a block begins with this much memory. */
  firstSegmentBytes: 4 << 10,
  /** A stream with this many bytes in one batch fills its segments. */
  busyBytes: 32 << 10,
  /** This many messages are kept without their segments, for all streams together. */
  singleRecords: 2048,
  /** This many reads of single messages may be under way. */
  singleReads: 64,
  /** A larger record is not kept without its segment, which holds only a few of them. */
  singleBytes: 16 << 10,
  /** The single records take at most this much memory. */
  keptSingleBytes: 4 << 20,
  /** A second read of one of this many recently requested segments counts as reading in order, and loads the segment. */
  recentSegments: 32,
  /** Every nth single read of a block loads the segment, so that a reader that needs more records than are kept gets them eventually. */
  singlesPerLoad: 64,
  /** Every nth single read of a block loads its index, which has the place of each record. */
  singlesPerIndex: 32,
  /** A sequential reader of a compressed block gets this many segments at once, because neighbours share a piece. */
  decodedAhead: 8,

  // ---- subjects and searches ----

  /** A reader with a filter gets up to this many of its next messages with one wait for the disk. */
  placesPerRead: 16,
  /** If more than this many of them lie in half a segment, the segment is loaded. */
  nearPlaces: 3,
  /** A search that reads this many single messages of one block, without knowing their places, loads the block's index. */
  blindReads: 2,
  /** A filter with this many matches for each segment of a block is dense there, and reads segments instead of the index. */
  densePerSegment: 4,
  /** A block remembers this many filters as dense. */
  denseFilters: 1024,
  /** A segment remembers the matches of this many filters. */
  filtersPerSegment: 8,
  /** With more filters, a subject is looked up among them instead of compared with each. */
  comparedFilters: 8,
  /** The position of every message is known for a subject with at most this many. */
  listedPerSubject: 16,
  /** The same in a stream with a limit per subject, for each 64 messages of that limit. */
  listedPerKey: 96,
  /** The positions of this many messages of a stream are known, which takes 100 MB. */
  listedPerStream: 2 ** 23,
  /** A larger stream that is no bucket starts without the lists of its subjects, because to read it would delay the start. */
  listedAtStartBytes: 1 << 30,
  /** The plan of a search looks at this many subjects. A reader that is fewer messages from the end needs no plan. */
  fewSubjects: 256,
  /** With more subjects, a Bloom filter says yes too often to be worth reading. */
  probedSubjects: 16,
  /** A plan lists this many matches at once. A longer list is made in the background. */
  listedAtOnce: 1024,
  /** That is first tried when the reader has waited for the disk this often. */
  loadsBeforeList: 2,
  /** It looks at this many subjects for each of these waits, which takes as long as loading and searching a segment. */
  listStepsPerLoad: 2048,
  /** A list of more than this share of the subjects saves nothing. */
  listShare: 1 / 8,
  /** A stream keeps this many long lists. One that nobody has used for so long makes room for others. */
  matchLists: 1024,
  unusedListMs: 60_000,
  /** A search through cached messages lets others run when it has passed over this many. */
  passesPerPiece: 16_384,
  /** In a memory store, a search asks the subjects when it has passed over this many messages. */
  missesBeforeIndex: 2048,
  /** The last match of a filter is looked for among this many of the newest messages first. */
  newestMessages: 1024,
  /** The last messages up to a bound are searched one by one for this many subjects. For more, the stream is read once. */
  searchedSubjects: 1024,
  /** A question about this many subjects of a large stream is answered without waiting for a turn. */
  subjectsAtOnce: 256,
  /** A stream keeps this many compiled filters. */
  filterSets: 1024,

  // ---- offloading ----

  /** Messages are uploaded when they have this many bytes, a little less than four full blocks. An object takes the rest of its last block too. */
  objectBytes: 31 << 20,
  /** A read fetches at least one segment of an object, which ends at this size. */
  objectSegmentBytes: 128 << 10,
  /** All streams share this much memory for what they have fetched. */
  objectCacheBytes: 64 << 20,
  /** A fast reader has this many segments fetched ahead, and one request takes this many of them. */
  segmentsAhead: 128,
  segmentsPerRequest: 16,
  /** A reader with a filter has the segments of this many matches fetched ahead, each with a request of its own. */
  matchesAhead: 32,
  /** Uploads and conversions let others run after this many bytes. */
  offloadPieceBytes: 1 << 20,
  /** The delay between a change of a stream and the next look at what to upload or convert. */
  offloadDelayMs: 200,
  /** A follower waits for this long, or up to twice as long, before it uploads in place of its leader. */
  standInMs: 30_000,

  // ---- the memory store ----

  slabRows: 1024,
  slabBytes: 256 << 10,

  // ---- replicas ----

  /** A replica hands its writes to the journal when it has this many bytes, enough to go to their file directly. */
  deferredBytes: 2 << 20,
};
