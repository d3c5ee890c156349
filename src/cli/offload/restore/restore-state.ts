/** The file in which a restore records how far it is, so that a repetition can continue. */

import { createHash } from 'node:crypto';
import { countOf, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import type { Range } from '../../../store/file/damage.ts';
import { isOffloadId } from '../../../store/lineage.ts';
import { SmallFile } from '../../../store/small-file.ts';
import type { SourceObject } from '../source-objects.ts';
import type { RestorePlan } from './restore-plan.ts';
import type { Tally } from './tally.ts';

/**
 * Each is recorded before it begins. `limiting` applies rollups and limits to a copy that has passed its check.
 * From `moving` on, a store may be using the new objects.
 */
const steps = ['copying', 'limiting', 'moving'] as const;

export interface RestoreState extends Tally {
  /** The id of the copy. */
  readonly id: string;
  readonly account: string;
  readonly stream: string;
  /** The cipher of the files, or empty. */
  readonly cipher: string;
  step: (typeof steps)[number];
  /** The tally is of the messages up to this sequence, which are all durable. The files may have later ones. */
  through: number;
  /** Identifies the objects from which those messages came. */
  basis: string;
  /** Up to `through`, the ranges that no object could be read for. */
  readonly skipped: Range[];
  /** Limits may have removed messages. */
  isTrimmed: boolean;
}

export const stateFile = new SmallFile<RestoreState | undefined>({
  name: 'state.tnatsd',
  ifMissing: undefined,
  ifDamaged: undefined,
  decode(json) {
    const step = steps.find((one) => one === json.step);
    if (step === undefined || !isOffloadId(textOf(json.id))) return undefined;
    return {
      id: textOf(json.id),
      account: textOf(json.account),
      stream: textOf(json.stream),
      cipher: textOf(json.cipher),
      step,
      through: countOf(json.through),
      basis: textOf(json.basis),
      messages: countOf(json.messages),
      hash: countOf(json.hash),
      skipped: listOf(json.skipped)
        .map(objectOf)
        .map(({ first, last }) => ({ first: countOf(first), last: countOf(last) })),
      isTrimmed: json.isTrimmed === true,
    };
  },
});

/** Hashes the removed sequences, and the names of the objects that begin at or before a sequence. */
export class Basis {
  private readonly objects: readonly SourceObject[];
  private readonly hash = createHash('sha256');
  private hashed = 0;

  constructor({ objects, removed }: Pick<RestorePlan, 'objects' | 'removed'>) {
    this.objects = objects;
    for (const { first, last } of removed) this.hash.update(`${first}-${last},`);
  }

  /** The sequence is not lower than in the call before. */
  through(sequence: number): string {
    const { objects, hash } = this;
    for (; this.hashed < objects.length && objects[this.hashed]!.first <= sequence; this.hashed++)
      hash.update(objects[this.hashed]!.key);
    return hash.copy().digest('hex');
  }
}
