/**
 * Changes the lineage of an offloaded stream (store/lineage.ts). The leader decides, and replicas get each change through the Raft
 * log. This needs no bucket, so a new epoch always comes before its messages.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Random } from '../../platform/clock.ts';
import type { LineageFile } from '../../store/file/lineage-file.ts';
import { fork, type Lineage, plainLineage, withEpoch } from '../../store/lineage.ts';
import { type StorePlace, whyCopy } from '../../store/store-place.ts';
import type { StreamMembership } from '../stream/stream-context.ts';

export interface HistoryStream {
  readonly leads: boolean;
  readonly store: { readonly tailSequence: number };
  readonly replica: Pick<StreamMembership, 'group' | 'config'> | undefined;
}

interface HistoryParts {
  readonly id: string;
  readonly stream: HistoryStream;
  readonly file: LineageFile;
  readonly random: Random;
  /** Where this server's store is. Undefined without an `offload` block. */
  readonly here: StorePlace | undefined;
  onChanged(): void;
  warn(text: string): void;
}

export class StreamHistory {
  /** A single server runs it, and its cluster may go on with the same history. */
  isDetached = false;
  /** Since the store was opened, the lineage has been that of the stream's leader. */
  isKnown = false;
  private readonly parts: HistoryParts;
  private readonly assumed: Lineage;
  /** The last change that this server has made or proposed as the leader. */
  private proposed: Lineage | undefined;

  constructor(parts: HistoryParts) {
    this.parts = parts;
    this.assumed = { ...plainLineage(parts.id), isAssumed: true };
  }

  get lineage(): Lineage {
    const { lineage } = this.parts.file.current;
    return lineage?.id === this.parts.id ? lineage : this.assumed;
  }

  /** Another store may go on with the same history, because these files were copied, moved or detached. */
  get isCopy(): boolean {
    return this.whyMoved !== undefined || (this.isDetached && !this.lineage.isDetached);
  }

  private get whyMoved(): string | undefined {
    const { file, here, id } = this.parts;
    const isOwn = (file.current.lineage ?? this.assumed).id === id;
    return isOwn && here !== undefined ? whyCopy(file.current, here) : undefined;
  }

  private get term(): number {
    return this.parts.stream.replica?.config.term ?? 0;
  }

  private get pending(): Lineage | undefined {
    const { proposed, lineage, term } = this;
    return proposed?.term === term && proposed.serial > lineage.serial ? proposed : undefined;
  }

  /** Call it before the stream takes messages as the leader. */
  lead(): void {
    const { stream, random, file, here } = this.parts;
    const { pending } = this;
    const isUnplaced =
      this.lineage === this.assumed && file.current.place === '' && stream.store.tailSequence > 0;
    const lineage = isUnplaced ? { ...this.assumed, foundAt: here?.place ?? '' } : this.lineage;
    if (pending !== undefined || !this.isCopy) this.change(pending ?? lineage);
    else {
      const left = {
        history: lineage.history,
        through: stream.store.tailSequence,
        isInherited: true,
      };
      const reason = this.isDetached ? 'it was detached from its cluster' : this.whyMoved;
      this.change(fork(lineage, [left], random), reason);
    }
  }

  /** Every change also begins an epoch. `reason` says why it forks. */
  change(wanted: Lineage, reason?: string): void {
    const { stream, random, file } = this.parts;
    const { term, isDetached } = this;
    const token = random.bytes(4).toString('hex');
    const serial = Math.max(wanted.serial, file.current.lineage?.serial ?? 0) + 1;
    const next = withEpoch(
      { ...wanted, serial, term, isDetached },
      { after: stream.store.tailSequence, token },
    );
    if (reason !== undefined)
      this.parts.warn(
        `it goes on as the new history ${next.history}, because ${reason}. The objects of ${this.lineage.history} stay in the bucket`,
      );
    this.proposed = next;
    if (stream.replica === undefined) this.apply(next);
    else stream.replica.config.proposeLineage(next);
  }

  apply(lineage: Lineage): void {
    const { file, here } = this.parts;
    const known = file.current.lineage;
    // After a start, the log repeats earlier changes.
    if (known !== undefined && lineage.serial < known.serial && lineage.term <= known.term) return;
    const { place, folder } = file.current.place === '' ? (here ?? file.current) : file.current;
    file.set({ lineage, place, folder });
    this.confirm();
    this.parts.onChanged();
  }

  /** A store that follows the lineage of a running leader is a replica, wherever its files have come from. */
  private confirm(): void {
    const { stream, file, here = file.current } = this.parts;
    const { lineage, proposed, term } = this;
    const isOfLeader = stream.leads
      ? proposed?.term === term && lineage.term === term && lineage.serial === proposed.serial
      : stream.replica?.group.isCurrent === true &&
        !stream.replica.group.leads &&
        lineage.term === term;
    if (!isOfLeader) return;
    this.isKnown = true;
    const { place, folder } = here;
    if (file.current.place !== place || !isDeepStrictEqual(file.current.folder, folder))
      file.set({ lineage: file.current.lineage, place, folder });
  }

  /** Whether this server may sign objects with its lineage. It also makes the changes that have become due. */
  mayWrite(): boolean {
    const { stream, file, id } = this.parts;
    if (this.pending !== undefined) return false;
    this.confirm();
    // Version 0.9.0 may have stored an epoch without a token.
    if (stream.leads && this.isKnown && this.lineage.epochs.at(-1)?.token === '') this.lead();
    file.save();
    const saved = file.saved.lineage?.id === id ? file.saved.lineage : this.assumed;
    return this.isKnown && this.pending === undefined && saved.history === this.lineage.history;
  }
}
