/**
 * What an offloaded stream puts into its Raft log, in places that version 0.8.0 passes over.
 *
 * Entries have the type `config`. The first byte is 2 for a lineage (store/lineage.ts) as JSON, and 3 for a set of removed sequences.
 * In the annex of a snapshot, the JSON of the configuration runs to the end and may have no unknown member. So there the lineage is
 * the value of an extra first member `name`, which the real one overrides.
 */

import { parseObject } from '../../../base/foreign-json.ts';
import { ByteReader } from '../../../store/format/byte-reader.ts';
import { ByteWriter } from '../../../store/format/byte-writer.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import { decodeLineage, type Lineage } from '../../../store/lineage.ts';
import { RangeSet } from '../../../store/range-set.ts';

const kinds = { lineage: 2, removals: 3 };
/** The name of a stream has no dot. */
const annexMember = /^\{"name":"lineage\.([\w-]*)",/;

const encode = (lineage: Lineage): Buffer => Buffer.from(JSON.stringify(lineage));
const decode = (json: Buffer): Lineage | undefined => decodeLineage(parseObject(json.toString()));

export function encodeLineageEntry(lineage: Lineage): Buffer {
  return Buffer.concat([Buffer.of(kinds.lineage), encode(lineage)]);
}

export function lineageOfEntry(bytes: Buffer): Lineage | undefined {
  return bytes[0] === kinds.lineage ? decode(bytes.subarray(1)) : undefined;
}

export function encodeRemovalsEntry(removed: RangeSet): Buffer {
  const to = new ByteWriter();
  to.u8(kinds.removals);
  removed.encode(to);
  return to.finish();
}

export function removalsOfEntry(bytes: Buffer): RangeSet | undefined {
  try {
    return bytes[0] === kinds.removals
      ? RangeSet.decode(new ByteReader(bytes, 'removals', 1))
      : undefined;
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}

/** Replaces the lineage in the JSON of a configuration. */
export function withLineage(config: Buffer, lineage: Lineage | undefined): Buffer {
  if (lineage === undefined) return config;
  const members = config.toString().replace(annexMember, '{').slice(1);
  return Buffer.from(`{"name":"lineage.${encode(lineage).toString('base64url')}",${members}`);
}

export function lineageOfConfig(config: Buffer): Lineage | undefined {
  const text = annexMember.exec(config.toString())?.[1];
  return text === undefined ? undefined : decode(Buffer.from(text, 'base64url'));
}
