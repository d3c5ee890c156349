/**
 * A configuration as the log of a group has it: an entry of type `config`, and the annex of a snapshot.
 *
 *     1, uvarints: the group's term, term and index of the meta log; JSON
 *
 * A tnatsd leader begins each term with one. So a term without one is that of a server which does not order configurations.
 */
import { keptBytes } from '../../base/kept-bytes.ts';
import { ByteReader } from '../../store/format/byte-reader.ts';
import { ByteWriter } from '../../store/format/byte-writer.ts';
import { StoreFormatError } from '../../store/format/format-error.ts';
import type { MetaPosition } from './replica.ts';

export interface LoggedConfig {
  /** In which a leader has proposed it; 0: none has. */
  readonly term: number;
  /** Where the meta group had assigned it already. What was assigned before that is outdated. */
  readonly position: MetaPosition;
  readonly json: Buffer;
}

const version = 1;

export function encodeLoggedConfig({ term, position, json }: LoggedConfig): Buffer {
  const head = new ByteWriter(64);
  head.u8(version);
  for (const value of [term, position.term, position.index]) head.uvarint(value);
  return Buffer.concat([head.finish(), json]);
}

/** Undefined: there is none, or one of a later version. It counts as none then. */
export function decodeLoggedConfig(bytes: Buffer): LoggedConfig | undefined {
  if (bytes[0] !== version) return undefined;
  const from = new ByteReader(bytes.subarray(1), 'a configuration in a log');
  try {
    const term = from.uvarint();
    const position = { term: from.uvarint(), index: from.uvarint() };
    return { term, position, json: keptBytes(bytes.subarray(bytes.length - from.left)) };
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}
