import type { ConfNode } from '../../conf/node.ts';
import type { ParseContext } from '../read/parse-context.ts';
import { asBool, asInt, asInt64, asString, readDuration } from '../read/readers.ts';
import type { Options } from '../types.ts';
import type { OptionRow, ReloadRule } from './option-row.ts';

/*
 * Short forms for rows whose value is one plain value. `facts` says what a reader of the
 * documentation must know; a key inside a block needs only `doc` (it reloads as its block does).
 */

export interface Facts {
  readonly doc: string;
  readonly byDefault?: string;
  readonly shownBy?: string;
  readonly reload?: ReloadRule;
  readonly flags?: readonly string[];
  readonly fields?: readonly (keyof Options)[];
  readonly secret?: true;
}

type Keys = readonly [string, ...string[]];

/** The facts of a row, with what a key inside a block leaves out filled in. */
export function factsOf(facts: Facts) {
  return {
    byDefault: facts.byDefault ?? '',
    shownBy: facts.shownBy ?? 'block',
    reload: facts.reload ?? ('partly' as ReloadRule),
    doc: facts.doc,
    ...(facts.flags === undefined ? {} : { flags: facts.flags }),
    ...(facts.fields === undefined ? {} : { fields: facts.fields }),
    ...(facts.secret === undefined ? {} : { secret: facts.secret }),
  };
}

function rowMaker<Value>(shape: OptionRow<unknown>['shape'], valueIn: (node: ConfNode) => Value) {
  return <Target>(
    keys: Keys,
    facts: Facts,
    set: (target: Target, value: Value) => void,
  ): OptionRow<Target> => ({
    keys,
    shape,
    ...factsOf(facts),
    read: (_context, node, target) => set(target, valueIn(node)),
  });
}

export const stringRow = rowMaker('string', asString);
export const boolRow = rowMaker('boolean', asBool);
export const intRow = rowMaker('integer', asInt);
export const sizeRow = rowMaker('size', asInt64);

/** A duration in nanoseconds; `field` is what nats-server calls it in errors (the first key). */
export function durationRow<Target>(
  keys: Keys,
  facts: Facts,
  set: (target: Target, ns: bigint) => void,
  field = keys[0],
): OptionRow<Target> {
  return {
    keys,
    shape: 'duration',
    ...factsOf(facts),
    read: (context: ParseContext, node: ConfNode, target: Target) =>
      set(target, readDuration(context, field, node)),
  };
}
