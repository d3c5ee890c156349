/** Brings all of a former log into the store of its stream, in the same way as a member does after a start. */
import { invariant } from '../../../base/invariant.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { Stream } from '../../local/stream.ts';
import type { FormerLog } from '../driver/former-log.ts';
import { AppliedConfig, type ConfigSource } from './applied-config.ts';
import { ReplicatedStore } from './replicated-store.ts';
import { type ApplierHost, StreamApplier } from './stream-applier.ts';

const noAssignment: ConfigSource = {
  assigned: () => undefined,
  isBehind: () => false,
  catchUp: () => Promise.resolve(),
};

/**
 * The stream serves nobody, and is in no group. Resolves when its store is durable. Rejects with the error of the disk or
 * of an entry; it can be tried again.
 */
export async function replayStreamLog(
  stream: Stream,
  log: FormerLog,
  source: ConfigSource = noAssignment,
): Promise<void> {
  const { committer, store: local, ingest } = stream;
  invariant(committer instanceof DeferredCommitter, 'a replica has a committer of its own');
  invariant(!stream.leads && stream.replica === undefined, 'only the log changes the store');
  await local.settled();
  const replay = new StreamReplay(stream, { committer, source, groupName: log.name });
  const part = stream.add({ onConfig: () => replay.applier.onConfig() });
  // The log has the markers and scheduled messages that were due.
  const release = ingest.deferAll();
  committer.defer();
  stream.store = replay.store;
  try {
    await Promise.all([replay.config.open(), replay.applier.correction.open()]);
    await log.replay(replay, stream.host.scheduler);
    await replay.applier.completed();
    await replay.config.files.finished;
    replay.store.expiry.markersDue.clear();
    stream.sources.positions.writeFile();
    await committer.pass();
  } finally {
    ingest.abandon();
    release();
    stream.remove(part);
    stream.store = local;
  }
}

class StreamReplay implements ApplierHost {
  readonly stream: Stream;
  readonly committer: DeferredCommitter;
  readonly store: ReplicatedStore;
  readonly config: AppliedConfig;
  readonly applier: StreamApplier;

  constructor(
    stream: Stream,
    parts: { committer: DeferredCommitter; source: ConfigSource; groupName: string },
  ) {
    const { committer, source, groupName } = parts;
    const store = new ReplicatedStore(stream);
    const isStoreAhead = (): boolean => this.applier.isStoreAhead;
    this.stream = stream;
    this.committer = committer;
    this.store = store;
    this.config = new AppliedConfig({ stream, store, source, isStoreAhead }, groupName);
    this.applier = new StreamApplier(this);
  }

  async apply(entry: AppendEntry): Promise<void> {
    if (this.committer.hasBackPressure) await this.committer.whenDurable();
    await this.applier.apply(entry);
  }

  restoreSnapshot(state: Buffer, index: number, annex: Buffer): Promise<void> {
    return this.applier.restoreSnapshot(state, index, annex);
  }

  /** There is nobody to compare with. */
  applyCheck(): undefined {}

  isMixed(): boolean {
    return false;
  }

  /** There is nobody to fetch from. The sequences stay unused, so that none is given twice. */
  fetch(through: number): Promise<void> {
    const { local } = this.store;
    const { host, label } = this.stream;
    host.logger.error(
      `JetStream stream ${label} is missing sequences ${local.tailSequence + 1} to ${through}: ` +
        'this server had not fetched them from the other replicas when it left their group',
    );
    local.stageSkip(through, local.stagedLastTimeHi, local.stagedLastTimeLo);
    return local.settled();
  }
}
