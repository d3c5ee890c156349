/** Reads the beginning of an archive while it arrives, to find out whether the rest can still change. */
import { parseObject } from '../../base/foreign-json.ts';
import {
  type ArchiveEntry,
  type ArchiveTarget,
  SnapshotReader,
} from '../../store/format/snapshot-archive.ts';

export class ArchiveHead implements ArchiveTarget {
  /** Undefined: too little has arrived. */
  isFixed: boolean | undefined = undefined;
  private readonly reader = new SnapshotReader(this);
  private readonly removesAcknowledged: boolean;

  constructor(retention: unknown) {
    this.removesAcknowledged = retention !== 'limits';
  }

  /** Throws if the archive is damaged. */
  push(chunk: Buffer): void {
    if (this.isFixed === undefined) this.reader.push(chunk);
  }

  /**
   * The first entry is the state, and the consumers were read with it. nats-server leaves out messages that are removed later. tnatsd
   * keeps them, and always lists the positions for a stream that removes what is acknowledged.
   */
  onEntry({ payload }: ArchiveEntry): void {
    this.isFixed ??=
      !this.removesAcknowledged || Array.isArray(parseObject(payload.toString())?.tnatsd_positions);
  }

  /** A nats-server before 2.15 reads each file only when it sends it. */
  onFile(): void {
    this.isFixed = false;
  }

  onFileBytes(): void {}
}
