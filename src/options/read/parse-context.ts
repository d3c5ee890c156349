import { goQuote } from '../../base/go-quote.ts';
import type { CommaSlip } from '../../conf/comma-slip.ts';
import { type ConfMap, type ConfNode, type ConfValue, isConfMap } from '../../conf/node.ts';
import type { ParsedConfig } from '../../conf/parse.ts';
import { placeOf, replacementWarning } from '../../conf/replacement.ts';
import { fenceAdvice, isFence } from '../../conf/syntax-advice.ts';
import { atOnce, inPieces, type Pieces } from '../../platform/work-turns.ts';
import type { OptionsIo } from '../options-io.ts';
import type { ValueShape } from '../rows/option-row.ts';
import { goTypeName } from './go-values.ts';
import { misplacedHint } from './misplaced-keys.ts';
import { nearestKey } from './nearest-key.ts';
import { misreadings } from './secret-warnings.ts';
import { type DurationFacts, makeWhole, millionsAdvice, quoteMinutes } from './value-words.ts';

/*
 * The frame in which every option of the configuration is read.
 *
 * nats-server collects all errors and warnings of a file and prints each as
 * `file:line:column: message`; so does a ParseContext. Values arrive as ConfNodes (value and place).
 * A reader (readers.ts) turns a node into a typed value or throws a ConfigError; the loop over a
 * block's entries (option-row.ts, `readEntries`) catches it, notes it and goes on with the next entry.
 *
 * Two kinds are kept apart because nats-server treats them differently:
 * - ConfigError: a rule of the option was broken; the block goes on with its next entry.
 * - TypeMismatch: the value has the wrong type. nats-server's parser of the block breaks off there,
 *   which shows where a caller goes on with the missing result (see `authorization`).
 *
 * How a block is added:
 * 1. write `x-block.ts` with `const xRows: OptionRow<XOptions>[]`, one row per key, whose `read` takes
 *    (context, node, target, key) and sets fields of the target;
 * 2. add one top-level row to a group of table.ts, with these rows as `children` and a `read` that calls
 *    `readBlock(context, node, xRows, options.x, 'text when it is no map, got ')`;
 * 3. checks over several options go into validate-options.ts; what has no effect or is refused into
 *    unsupported-options.ts.
 * Schema, documentation, suggestions for misspelt keys and the reload rule come from the row.
 */

/** A rule of the configuration was broken at `node`; undefined means that nats-server names no place. */
export class ConfigError extends Error {
  readonly node: ConfNode | undefined;
  /** Text that we add behind nats-server's own message, e.g. a suggestion. */
  hint: string;
  /** Our replacement for nats-server's message, where that does not name the cause. */
  said: string | undefined;
  /** The innermost option that was being read. */
  option: ReadOption | undefined;

  constructor(node: ConfNode | undefined, message: string, hint = '') {
    super(message);
    this.name = 'ConfigError';
    this.node = node;
    this.hint = hint;
  }

  /** Returns the same error with another place or message. Callers no longer see it as a type mismatch. */
  as(node: ConfNode | undefined, message: string): ConfigError {
    const told = new ConfigError(node, message, this.hint);
    told.option = this.option;
    return told;
  }
}

/** An entry of a configuration that is being read with its row of the table. */
export interface ReadOption {
  readonly row: DurationFacts & { readonly secret?: true; readonly keys?: readonly string[] };
  readonly key: string;
  readonly value: ConfNode;
}

/**
 * nats-server goes on with a block that it could not read, and then panics. That second error has no information,
 * and is not printed.
 */
export class BlockLost extends ConfigError {
  constructor(node: ConfNode) {
    super(node, 'runtime error: invalid memory address or nil pointer dereference');
  }
}

/** A value that an option of tnatsd alone cannot read. config-problem.ts words it for a file or a program. */
export class UnreadableValue extends ConfigError {
  readonly shape: ValueShape;

  constructor(node: ConfNode, shape: ValueShape, advice: string) {
    super(node, advice);
    this.shape = shape;
  }
}

/** A value of the wrong type, worded as Go's runtime does. */
export class TypeMismatch extends ConfigError {
  private readonly value: ConfValue;
  private readonly wanted: string;

  constructor(node: ConfNode | undefined, value: ConfValue, wanted: string) {
    super(node, `interface conversion: interface {} is ${goTypeName(value)}, not ${wanted}`);
    this.name = 'TypeMismatch';
    this.value = value;
    this.wanted = wanted;
  }

  /** The same at another place: nats-server names an outer one for some blocks. */
  at(node: ConfNode): TypeMismatch {
    const moved = new TypeMismatch(node, this.value, this.wanted);
    moved.option = this.option;
    moved.said = this.said;
    return moved;
  }
}

/** Did a wrong type of the block itself or of one of its entries (not deeper) end its reading? */
export function endsBlock(block: ConfNode, error: ConfigError): boolean {
  if (!(error instanceof TypeMismatch) || error.node === undefined) return false;
  if (error.node === block) return true;
  return isConfMap(block.value) && [...block.value.entries.values()].includes(error.node);
}

const stepsPerPiece = 1024;

/** Collects what is wrong with a configuration while its options are read. */
export class ParseContext {
  readonly errors: ConfigError[] = [];
  readonly warnings: ConfigError[] = [];
  /** Lines for the log. Unlike `warnings`, nats-server does not have them, so `-t` accepts the file. */
  readonly slips: string[] = [];
  /** See `Options.misreadKey`. */
  misreadKey: string | undefined;
  private readonly commas: CommaSlip[] = [];
  /** Readers that run after all other options are read. */
  readonly deferred: (() => void)[] = [];
  readonly io: OptionsIo;
  /** The whole file: some options look at another key before it is their turn. */
  readonly root: ConfMap;
  private steps = 0;

  constructor(io: OptionsIo, root: ConfMap) {
    this.io = io;
    this.root = root;
  }

  /** Counts one value that was looked at. True: a piece of work is complete, and the caller yields. */
  countStep(): boolean {
    if (++this.steps < stepsPerPiece) return false;
    this.steps = 0;
    return true;
  }

  /** Takes over what the parser has noticed in a file and its includes. */
  noteParsed({ replacements, commas }: ParsedConfig): void {
    this.commas.push(...commas);
    this.slips.push(...replacements.flatMap((one) => replacementWarning(one) ?? []));
  }

  /**
   * Call it after everything is read. Errors that follow from a comma in a number are misleading, so an error
   * about the comma replaces them.
   */
  blameCommas(): void {
    const isRefused = this.errors.length > 0;
    if (this.commas.length > 0) this.errors.length = 0;
    for (const { file, line, column, advice } of this.commas) {
      const node = { value: '', file, line, column, usedVariable: false };
      if (isRefused) this.error(node, advice);
      else this.slips.push(`${placeOf(node)}: ${advice}`);
    }
  }

  error(node: ConfNode | undefined, message: string): void {
    this.errors.push(new ConfigError(node, message));
  }

  warn(node: ConfNode | undefined, message: string): void {
    this.warnings.push(new ConfigError(node, message));
  }

  /** A warning about the use of a field: `invalid use of field "x": reason`. */
  warnField(node: ConfNode | undefined, field: string, reason: string): void {
    this.warn(node, `invalid use of field ${goQuote(field)}: ${reason}`);
  }

  /**
   * An unknown key, with the nearest known one; silent when a variable refers to the entry.
   * `message` is nats-server's wording for this block.
   */
  /**
   * Runs `read` and notes what it throws. Returns its result, or undefined when it failed.
   * A caller that must know why (see `authorization`) catches itself.
   */
  guard<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      this.note(error);
      return undefined;
    }
  }

  /** As guard, for each item in turn; a wrong type ends the array, as in nats-server. */
  guardItems<T>(items: readonly T[], read: (item: T) => void): void {
    for (const item of items) {
      try {
        read(item);
      } catch (error) {
        this.note(error);
        if (error instanceof TypeMismatch) return;
      }
    }
  }

  /**
   * Runs `read`, and attributes the errors that it throws or notes to `option`, unless an inner option caused
   * them.
   */
  reading<T>(option: ReadOption, read: () => T): T {
    return atOnce(this.readingInPieces(option, read));
  }

  *readingInPieces<T>(option: ReadOption, read: () => T | Pieces<T>): Pieces<T> {
    makeWhole(option.row.shape, option.value);
    quoteMinutes(option.row, option.value);
    const before = [this.errors.length, this.warnings.length];
    try {
      const result = yield* inPieces(read());
      if (this.errors.length === before[0]) this.noteMisread(option, before[1]!);
      return result;
    } catch (error) {
      if (error instanceof ConfigError) error.option ??= option;
      throw error;
    } finally {
      for (const error of this.errors.slice(before[0])) error.option ??= option;
      for (const warning of this.warnings.slice(before[1])) warning.option ??= option;
    }
  }

  /** Warns of values that keep their established meaning, although their author is unlikely to intend it, and refuses such secrets. */
  private noteMisread({ row, key, value }: ReadOption, warningsBefore: number): void {
    for (const { node, text, effect } of misreadings(key, value, row, this.io)) {
      const line = `"${key}" (${placeOf(node)}) ${text}`;
      if (effect === 'error') this.errors.push(new ConfigError(node, `"${key}" ${text}`));
      else this.slips.push(line);
      if (effect === 'storeKey') this.misreadKey = line;
    }
    const { written = '' } = value;
    const about = `"${key}" (${placeOf(value)})`;
    if (typeof value.value === 'bigint' && /^[1-9]\d{0,2}\.000$/.test(written)) {
      const meant = written.replace('.', '');
      this.slips.push(`${about} is ${value.value}: if ${written} means ${meant}, write that`);
    }
    const advice = millionsAdvice(row, value);
    if (advice === undefined) return;
    const warning = this.warnings[warningsBefore];
    if (warning === undefined) this.slips.push(`${about} counts seconds: ${advice}`);
    else warning.hint = `: ${advice}`;
  }

  /** Notes a ConfigError; anything else is a programming error and is thrown again. */
  note(error: unknown): void {
    if (!(error instanceof ConfigError)) throw error;
    this.errors.push(error);
  }
}

/** The error of an unknown key, with our ` (did you mean "x"?)` behind nats-server's line. */
export function unknownFieldError(
  node: ConfNode,
  key: string,
  known: Iterable<string>,
  message = `unknown field ${goQuote(key)}`,
): ConfigError {
  if (isFence(key)) return new ConfigError(node, message, `: ${fenceAdvice(node.line)}`);
  const nearest = nearestKey(key, known);
  const hint = nearest === undefined ? misplacedHint(key) : ` (did you mean ${goQuote(nearest)}?)`;
  return new ConfigError(node, message, hint);
}
