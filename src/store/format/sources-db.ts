/** sources.db: up to where each source of a stream was read. */
import { beginSideFile, readSideFile } from './side-file.ts';

export interface SourceEntry {
  /** `<stream>[:…] <filter> <destination>`, latin1. */
  readonly name: string;
  readonly sequence: number;
  /** 8 characters, or none. */
  readonly identity: string;
}

export interface SourcesDb {
  /** The stream's last sequence + 1 at that time. */
  readonly stamp: number;
  readonly entries: readonly SourceEntry[];
}

export function encodeSourcesDb({ stamp, entries }: SourcesDb): Buffer {
  const to = beginSideFile(entries.length, stamp);
  for (const { name, sequence, identity } of entries) {
    to.uvarint(name.length);
    to.latin1(name);
    to.uvarint(sequence);
    to.uvarint(identity.length);
    to.latin1(identity);
  }
  return to.finish();
}

/** Undefined when the file is damaged or unknown. */
export function decodeSourcesDb(bytes: Buffer): SourcesDb | undefined {
  const entries: SourceEntry[] = [];
  const stamp = readSideFile(bytes, 'sources.db', (from) => {
    const name = from.latin1(from.uvarint());
    const sequence = from.uvarint();
    entries.push({ name, sequence, identity: from.latin1(from.uvarint()) });
  });
  return stamp === undefined ? undefined : { stamp, entries };
}
