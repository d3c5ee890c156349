/** The entry of type `position`: a position of a mirror or source that no header of a message has (sourcing/copied-times.ts). */
import { countOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { Position } from '../../sourcing/source-positions.ts';

export function encodePosition(name: string, { sequence, identity }: Position): Buffer {
  return Buffer.from(JSON.stringify({ name, sequence, identity }));
}

export function decodePosition(entry: Buffer): [name: string, position: Position] {
  const { name, sequence, identity } = parseObject(entry.toString()) ?? {};
  return [textOf(name), { sequence: countOf(sequence), identity: textOf(identity) }];
}
