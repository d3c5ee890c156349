/**
 * Tables that are too large to play on every change are played in part, always the same part. WHOLE=1 plays every row, and
 * `npm run hunt` sets it.
 */
import { createHash } from 'node:crypto';

export const isWhole = process.env['WHOLE'] === '1';

export interface SampleRule<Row> {
  /** About one row in so many is played. */
  oneIn: number;
  /** The name decides whether a row is played, so it must be unique and the same in every run. */
  nameOf: (row: Row) => string;
  /** What a row stands for, such as its kind of damage and its file. At least one row of every area is played. */
  areasOf?: (row: Row) => string[];
}

const hashOf = (name: string): number => createHash('sha256').update(name).digest().readUInt32BE();

/**
 * The rows to play, in their order: those whose name has a hash in the lowest part of its range, and the row with the lowest
 * hash of every area. Adding a row never changes the choice of the others, unless it becomes the lowest of an area that had none
 * in that part.
 */
export function sample<Row>(rows: readonly Row[], rule: SampleRule<Row>, whole = isWhole): Row[] {
  if (whole) return [...rows];
  const hashed = rows.map((row) => ({ row, hash: hashOf(rule.nameOf(row)) }));
  const lowest = new Map<string, number>();
  for (const { row, hash } of hashed) {
    for (const area of rule.areasOf?.(row) ?? [''])
      lowest.set(area, Math.min(hash, lowest.get(area) ?? hash));
  }
  const standIns = new Set(lowest.values());
  return hashed
    .filter(({ hash }) => hash < 2 ** 32 / rule.oneIn || standIns.has(hash))
    .map(({ row }) => row);
}

/** The size of a loop over seeds or rounds: `few` on every change, and `all` with WHOLE=1. */
export const sampleCount = (few: number, all: number): number => (isWhole ? all : few);

type Axes = Record<string, readonly unknown[]>;
type Combination<Of extends Axes> = { [Name in keyof Of]: Of[Name][number] };

/** A sample of all combinations of the values, in which every value occurs. The values must have a JSON text. */
export function sampleCombinations<const Of extends Axes>(
  axes: Of,
  oneIn: number,
  whole = isWhole,
): Combination<Of>[] {
  let rows: object[] = [{}];
  for (const [name, values] of Object.entries(axes))
    rows = rows.flatMap((row) => values.map((value) => ({ ...row, [name]: value })));
  const rule: SampleRule<object> = {
    oneIn,
    nameOf: (row) => JSON.stringify(row),
    areasOf: (row) => Object.entries(row).map((entry) => JSON.stringify(entry)),
  };
  return sample(rows, rule, whole) as Combination<Of>[];
}
