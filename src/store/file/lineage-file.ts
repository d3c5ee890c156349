/** Keeps the lineage of an offloaded stream (store/lineage.ts) on disk. A change is written no later than the messages that follow it. */
import { textOf } from '../../base/foreign-json.ts';
import type { StagedStream } from '../changes/staged-stream.ts';
import type { CommitBatch } from '../committer.ts';
import { decodeLineage, type Lineage } from '../lineage.ts';
import { SmallFile } from '../small-file.ts';
import { decodeFolder, type StorePlace } from '../store-place.ts';
import type { StoreCore } from './store-core.ts';

/** The place is that in which the store has last used the lineage. */
export interface KeptLineage extends StorePlace {
  readonly lineage: Lineage | undefined;
}

const none: KeptLineage = { lineage: undefined, place: '' };

const file = new SmallFile<KeptLineage>({
  name: 'lineage.tnatsd',
  ifMissing: none,
  ifDamaged: none,
  decode: (json) => ({
    lineage: decodeLineage(json.lineage),
    place: textOf(json.place),
    folder: decodeFolder(json.folder),
  }),
});

export class LineageFile {
  current = none;
  /** What the last successful batch has written. */
  saved = none;
  private collected = none;
  private readonly core: StoreCore;
  private readonly stream: Pick<StagedStream, 'act'>;

  constructor(core: StoreCore, stream: Pick<StagedStream, 'act'>) {
    this.core = core;
    this.stream = stream;
  }

  /** Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { disk, directory } = this.core.parts;
    this.current = this.saved = await file.read(disk, directory);
  }

  set(kept: KeptLineage): void {
    this.current = kept;
    this.save();
  }

  /** Starts a batch if the file is behind. If that fails, the next batch tries again. */
  save(): void {
    if (this.isDue && !this.core.isClosing) this.stream.act().catch(() => {});
  }

  /** On a full disk, the file must not make a purge fail. Only a replica stores messages then. */
  private get isDue(): boolean {
    if (this.current === this.saved) return false;
    const { refusal, isDeferring } = this.core.parts.committer;
    return refusal === undefined || isDeferring === true;
  }

  collect(batch: CommitBatch): void {
    this.collected = this.saved;
    if (!this.isDue) return;
    this.collected = this.current;
    batch.replace(`${this.core.parts.path}/${file.name}`, file.encode(this.current));
  }

  onCommitted(): void {
    this.saved = this.collected;
  }
}
