/**
 * Every kind of file below `<store_dir>/jetstream`: where it is, how it is protected, and what its loss or damage does.
 * The damage tests (test/replication/repair/damage-scenes.ts) and the manual (docs/STORE-FILES.md) are made from this table, and a
 * test fails when a store or the source has a file that is not in it. So a new file begins with a row here.
 */
import { newSuffix, stagedSuffix, streamFolders, temporarySuffix } from './format/meta-files.ts';

/** A word in angle brackets stands for one name or number, and `*` for any path. */
export const storeFolders = {
  store: '',
  system: '<system account>/',
  group: '<system account>/_js_/<group>/',
  meta: '<system account>/_js_/_meta_/',
  stream: '<account>/streams/<stream>/',
  consumer: '<account>/streams/<stream>/obs/<consumer>/',
} as const;

export interface StoreFile {
  readonly folder: keyof typeof storeFolders;
  readonly names: readonly string[];
  /** A short description of its content. */
  readonly holds: string;
  /** `nats-server` is that server's format. It ignores the files in the other formats. */
  readonly format: 'nats-server' | 'binary' | 'JSON' | 'text' | 'mark';
  readonly hasChecksum: boolean;
  /** The effect if it has a flipped bit, or is truncated, emptied, missing or an older copy. */
  readonly effect: string;
}

const inDoubt = 'The member is in doubt.';
const rebuilt = 'It is rebuilt from the blocks.';
const fromHeaders = 'It is rebuilt from the headers of the messages, and damage is logged.';

// biome-ignore format: a table
export const storeFiles = {
  journal: { folder: 'store', names: ['.tnatsd/<n>.journal'], holds: 'the newest changes', format: 'binary', hasChecksum: true,
    effect: 'The lost changes are logged. In a cluster, the members of all groups are in doubt, and all replicas are [unverified](REPLICATION.md#the-state-of-a-replica).' },
  'damaged journal': { folder: 'store', names: ['.tnatsd/<n>.journal.damaged'], holds: 'a damaged journal, for inspection', format: 'binary', hasChecksum: true,
    effect: 'Nothing happens, because it is never read.' },
  witness: { folder: 'store', names: ['journal.tnatsd'], holds: 'where the journal ends', format: 'binary', hasChecksum: true,
    effect: 'The next start cannot notice a shortened journal.' },
  tripwire: { folder: 'store', names: ['.snap-staging/<n>.tnatsd'], holds: 'that nats-server, which deletes this folder, has not opened the store since the journal began', format: 'mark', hasChecksum: false,
    effect: 'After a crash, the journal is [compared with the files](UPGRADE.md#from-and-to-nats-server) before it is replayed.' },
  lock: { folder: 'store', names: ['.tnatsd.lock/<claim>', '.tnatsd.lock.<id>/<claim>'], holds: 'which server has the store', format: 'mark', hasChecksum: false,
    effect: 'A stopped server does not need it. Do not remove it while the server runs.' },
  'cluster reserve': { folder: 'store', names: ['reserve.<n>.tnatsd'], holds: 'space for compaction, and in a cluster for purges and deletes, on [a full disk](TROUBLESHOOTING.md#the-disk-is-full)', format: 'mark', hasChecksum: false,
    effect: 'Only its size counts. It is written again after the next start.' },
  'backup times': { folder: 'store', names: ['.tnatsd.backups'], holds: 'when each account had its last complete [backup](BACKUPS.md#the-alert)', format: 'JSON', hasChecksum: true,
    effect: 'The metric of that time is missing or too old until the next backup.' },
  'offloaded streams': { folder: 'store', names: ['<account>/offloaded.tnatsd'], holds: 'the folders of [offloaded streams](OFFLOAD.md), with the same files as in `streams`', format: 'binary', hasChecksum: true,
    effect: 'These streams are lost. Their objects stay in the bucket.' },
  'deletion mark': { folder: 'store', names: ['.tnatsd.offload/<id>'], holds: 'that a stream has given up its objects in the [bucket](OFFLOAD.md), and when', format: 'JSON', hasChecksum: true,
    effect: 'Those objects stay in the bucket until you delete them.' },

  ledger: { folder: 'system', names: ['promises.tnatsd'], holds: 'the term, the vote and the end of the log of each group, and which of its files must exist', format: 'JSON', hasChecksum: true,
    effect: 'The next start cannot notice a shortened Raft log, a lost vote, or a missing `tnatsd.idx` or `copied.tnatsd`.' },
  'early log': { folder: 'system', names: ['early.<n>.tnatsd'], holds: 'with `durability: replicated`, the entries that are not synced yet', format: 'binary', hasChecksum: true,
    effect: 'After a crash, the members that have confirmed entries early are in doubt. An older copy from the same run is not noticed.' },
  'receipt log': { folder: 'system', names: ['receipts.<n>.tnatsd'], holds: 'the newest deliveries of replicated consumers, until they are synced', format: 'binary', hasChecksum: true,
    effect: 'After a crash, those messages may be [delivered again](SAFETY.md#deliveries) as if for the first time.' },
  'remembered peers': { folder: 'system', names: ['members.tnatsd'], holds: 'the names and features of the other servers', format: 'JSON', hasChecksum: true,
    effect: 'A server that is down has no name and no features until it returns.' },
  'saved readers': { folder: 'system', names: ['readers.tnatsd'], holds: 'the watchers and ordered consumers that run on this server', format: 'JSON', hasChecksum: true,
    effect: 'Their clients create new ones when they miss their heartbeats. Those of an older copy end after their inactive threshold.' },
  progress: { folder: 'system', names: ['progress.tnatsd'], holds: 'how far this store and those of the other servers have come', format: 'JSON', hasChecksum: true,
    effect: 'The other servers take the store for [an older copy](SAFETY.md#a-store-that-is-an-older-copy) or another one, so the members of all groups are in doubt.' },
  'possible losses': { folder: 'system', names: ['losses.tnatsd'], holds: 'the streams that [may have lost data](SAFETY.md#when-data-may-be-lost)', format: 'JSON', hasChecksum: true,
    effect: 'If it is damaged, the finding names no streams. If it is missing or an older copy, findings are lost.' },

  'Raft log': { folder: 'group', names: ['msgs/<n>.blk'], holds: 'the Raft log', format: 'nats-server', hasChecksum: true, effect: inDoubt },
  'term and vote': { folder: 'group', names: ['tav.idx'], holds: 'the term and the vote', format: 'nats-server', hasChecksum: false,
    effect: 'If `promises.tnatsd` knows more, the member takes its term and vote, and is in doubt.' },
  snapshot: { folder: 'group', names: ['snapshots/snap.<term>.<index>'], holds: 'the state before the log', format: 'nats-server', hasChecksum: true, effect: inDoubt },
  members: { folder: 'group', names: ['peers.idx'], holds: 'the members of the group', format: 'nats-server', hasChecksum: true,
    effect: 'It is rebuilt from the snapshot, the assignment and the leader.' },
  marks: { folder: 'group', names: ['tnatsd.idx'], holds: 'whether the member is joining, is in doubt, or confirms entries before a sync', format: 'JSON', hasChecksum: true,
    effect: 'If it is damaged, the member is in doubt. The same holds if it is missing, and `promises.tnatsd` knows that it had a mark. An older copy is not noticed.' },
  'copy sources': { folder: 'group', names: ['copied.tnatsd'], holds: 'whom a replica has copied since all were last equal', format: 'JSON', hasChecksum: true,
    effect: 'If it is damaged, the replica is not [independent](REPLICATION.md#equal-replicas). The same holds if it is missing, and `promises.tnatsd` knows that the replica has copied. An older copy is not noticed.' },
  'group definition': { folder: 'group', names: ['meta.inf', 'meta.sum'], holds: 'a definition that nats-server expects', format: 'nats-server', hasChecksum: true,
    effect: 'tnatsd does not need its content.' },
  'index of a Raft log': { folder: 'group', names: ['msgs/index.db'], holds: 'an index that nats-server has left', format: 'nats-server', hasChecksum: true,
    effect: 'tnatsd does not need it.' },
  'key of a Raft group': { folder: 'group', names: ['meta.key'], holds: 'the key of the definition', format: 'nats-server', hasChecksum: true, effect: 'It is replaced.' },
  'key of a Raft log': { folder: 'group', names: ['msgs/<n>.key'], holds: 'the key of one block of the log', format: 'nats-server', hasChecksum: true, effect: inDoubt },

  'commit index': { folder: 'meta', names: ['commit.idx'], holds: 'how far the log is committed', format: 'nats-server', hasChecksum: true,
    effect: 'The server learns it from the meta leader.' },
  tombstones: { folder: 'meta', names: ['tombstones.tnatsd'], holds: 'which streams and consumers were deleted or moved', format: 'JSON', hasChecksum: true,
    effect: 'The server asks the others. Files whose deletion nobody remembers go to quarantine.' },
  extension: { folder: 'meta', names: ['extension.tnatsd'], holds: 'whether a leaf node extends its hub', format: 'JSON', hasChecksum: true,
    effect: 'The server finds it out again, and may need its hub or all servers of its cluster for that.' },

  'stream definition': { folder: 'stream', names: ['meta.inf', 'meta.sum'], holds: 'the configuration', format: 'nats-server', hasChecksum: true,
    effect: 'A replica goes to quarantine, and is fetched again. A stream with one replica is offline.' },
  'stream keys': { folder: 'stream', names: ['meta.key', 'msgs/<n>.key'], holds: 'the keys of the definition and of each block', format: 'nats-server', hasChecksum: true,
    effect: 'The file that the key belongs to counts as damaged.' },
  block: { folder: 'stream', names: ['msgs/<n>.blk'], holds: 'the messages', format: 'nats-server', hasChecksum: true,
    effect: 'A replica does not serve until it has fetched the lost messages. A stream with one replica [reports the loss](JETSTREAM.md#damage-and-full-disks).' },
  index: { folder: 'stream', names: ['msgs/index.db'], holds: 'the state of all blocks and subjects', format: 'nats-server', hasChecksum: true, effect: rebuilt },
  'index companion': { folder: 'stream', names: ['msgs/tnatsd.db'], holds: 'what `index.db` lacks for a fast start, and checksums of the lengths in records', format: 'binary', hasChecksum: true, effect: rebuilt },
  'block index': { folder: 'stream', names: ['msgs/<n>.index.tnatsd', 'msgs/<n>.sealed.tnatsd'], holds: 'the subjects and positions of the messages in a full block, plain or encrypted', format: 'binary', hasChecksum: true,
    effect: 'It is rebuilt from its block.' },
  'former block index': { folder: 'stream', names: ['msgs/<n>.former.index.tnatsd', 'msgs/<n>.former.sealed.tnatsd'], holds: 'the index of a block that was rewritten or deleted since `index.db` was written', format: 'binary', hasChecksum: true,
    effect: 'The next start after a crash takes longer.' },
  lineage: { folder: 'stream', names: ['lineage.tnatsd'], holds: 'which objects in the bucket belong to the [history](OFFLOAD.md#histories) of an offloaded stream', format: 'JSON', hasChecksum: true,
    effect: 'A replica gets it from the Raft log. A stream with one replica compares its messages with the bucket, and may upload them again as a new history.' },
  'removal ledger': { folder: 'stream', names: ['msgs/removed.tnatsd'], holds: 'which messages an offloaded stream has removed', format: 'binary', hasChecksum: true,
    effect: 'It is rebuilt from the record in the bucket. The objects of later removals [are kept](OFFLOAD.md#deleting).' },
  reserve: { folder: 'stream', names: ['msgs/reserve.tnatsd'], holds: 'space for offloading on a full disk', format: 'mark', hasChecksum: false,
    effect: 'The next start writes it again.' },
  'gone messages': { folder: 'stream', names: ['msgs/tnatsd-gone.db'], holds: 'which messages limits and age have removed', format: 'binary', hasChecksum: true,
    effect: 'In a stream with one replica, these messages may return when the index is rebuilt. A replica notices that, and is unverified.' },
  TTLs: { folder: 'stream', names: ['msgs/thw.db'], holds: 'when messages with a TTL expire', format: 'nats-server', hasChecksum: true,
    effect: fromHeaders },
  schedules: { folder: 'stream', names: ['msgs/sched.db'], holds: 'when scheduled messages are due', format: 'nats-server', hasChecksum: true,
    effect: fromHeaders },
  'source positions': { folder: 'stream', names: ['sources.db'], holds: 'how far each source was read', format: 'nats-server', hasChecksum: true,
    effect: `${fromHeaders} A stream with one replica that has removed its newest copies fetches them again.` },
  'message ids': { folder: 'stream', names: ['msgids.db'], holds: 'the ids of the duplicate window', format: 'binary', hasChecksum: true, effect: rebuilt },
  'stream owner': { folder: 'stream', names: ['owner.tnatsd'], holds: 'the assignment and the Raft group of the files', format: 'JSON', hasChecksum: true,
    effect: 'The server [compares the files with the assignment](QUARANTINE.md#a-server-that-was-away).' },
  'restore note': { folder: 'stream', names: ['restored.tnatsd'], holds: 'the entry of the quarantine from which it was restored, where its sequences continue, and the receipts of other restores', format: 'JSON', hasChecksum: true,
    effect: 'A repeated restore reports that the stream exists.' },
  'configuration index': { folder: 'stream', names: ['config.tnatsd'], holds: 'the last entry of the log that changed the configuration', format: 'JSON', hasChecksum: true,
    effect: 'A start applies the configurations in the log again.' },
  correction: { folder: 'stream', names: ['correction.tnatsd'], holds: 'removals that are due after a catch-up', format: 'binary', hasChecksum: true,
    effect: 'The replica is unverified.' },
  'replica state': { folder: 'stream', names: ['replica.tnatsd'], holds: 'the fault of a replica, the correction that is due, and the blocks that it could not read', format: 'JSON', hasChecksum: true,
    effect: 'If it is damaged, the replica is unverified. If it is missing or an older copy, a replica that had a fault serves until a comparison finds the difference.' },
  'repair marks': { folder: 'stream', names: ['damaged.tnatsd', 'outvoted.tnatsd', 'unreadable.tnatsd'], holds: 'the same, as an older version has left it', format: 'mark', hasChecksum: false,
    effect: 'A start moves what they say into `replica.tnatsd`. One that is damaged counts as a fault.' },
  'loss mark': { folder: 'stream', names: ['lost.tnatsd'], holds: 'that a stream with one replica has lost messages, and which', format: 'mark', hasChecksum: false,
    effect: 'Only its presence counts. Without it, the finding `stream_damaged` ends. `tnatsd repair` removes it.' },
  'restore mark': { folder: 'stream', names: ['restore.unfinished'], holds: 'that a restore, move or removal is under way', format: 'mark', hasChecksum: false,
    effect: 'Only its presence counts. Without it, a start takes the incomplete folder for a stream.' },
  unfinished: { folder: 'stream', names: ['msgs/<n>.new', 'damaged.msgs/*', '__new_msgs__/*', '__msgs__/*', 'batches/*'], holds: 'a compaction, repair, purge or atomic batch that is under way', format: 'nats-server', hasChecksum: true,
    effect: 'The server finishes or discards that work.' },

  'consumer definition': { folder: 'consumer', names: ['meta.inf', 'meta.sum'], holds: 'the configuration', format: 'nats-server', hasChecksum: true,
    effect: 'A replica is rebuilt from the assignment and the Raft log. A consumer with one replica is offline.' },
  'consumer key': { folder: 'consumer', names: ['meta.key'], holds: 'the key of the definition and the state', format: 'nats-server', hasChecksum: true,
    effect: 'The definition counts as damaged.' },
  'consumer state': { folder: 'consumer', names: ['o.dat'], holds: 'what was delivered and acknowledged', format: 'nats-server', hasChecksum: true,
    effect: 'A replica is rebuilt from its snapshot and Raft log. A consumer with one replica reports it, and delivers all its messages again.' },
  'consumer owner': { folder: 'consumer', names: ['owner.tnatsd'], holds: 'the Raft group of the files', format: 'JSON', hasChecksum: true,
    effect: 'The assignment names the group.' },
} as const satisfies Record<string, StoreFile>;

export type StoreFileKind = keyof typeof storeFiles;

export const storeFileKinds = Object.keys(storeFiles) as StoreFileKind[];

/** Returns a pattern for the whole paths of this kind of file, in any store. */
export function patternOf(kind: StoreFileKind): RegExp {
  const { folder, names } = storeFiles[kind];
  const sourceOf = (text: string): string =>
    text
      .replaceAll('.', '\\.')
      .replaceAll('*', '.+')
      .replace('/streams/', `/(?:${streamFolders.join('|')})/`)
      .replaceAll(/<(n|term|index)>/g, '\\d+')
      .replaceAll(/<[\w ]+>/g, '[^/]+');
  return new RegExp(
    `/jetstream/${sourceOf(storeFolders[folder])}(${names.map(sourceOf).join('|')})$`,
  );
}

const patterns = storeFileKinds.map((kind) => [kind, patternOf(kind)] as const);

/** A file that is about to replace another one has that name and a suffix. Undefined: the table does not know the path. */
export function kindOfPath(path: string): StoreFileKind | undefined {
  const kind = patterns.find(([, pattern]) => pattern.test(path))?.[0];
  const suffix = [temporarySuffix, newSuffix, stagedSuffix].find((one) => path.endsWith(one));
  if (kind !== undefined || suffix === undefined) return kind;
  return kindOfPath(path.slice(0, -suffix.length)) && 'unfinished';
}
