import { goQuote } from '../base/go-quote.ts';
import { ConfError, placedText } from '../conf/errors.ts';
import {
  type ConfSource,
  type ParsedConfig,
  parseConfigFileInPieces,
  parseConfigInPieces,
} from '../conf/parse.ts';
import { atOnce, type Pieces } from '../platform/work-turns.ts';
import { ConfigFileError, type ReportedProblem } from './option-errors.ts';
import type { OptionsIo } from './options-io.ts';
import { type Audience, fileAudience, toProblem } from './read/config-problem.ts';
import { BlockLost, type ConfigError, ParseContext } from './read/parse-context.ts';
import { notePortOrigins } from './read/port-origins.ts';
import { noteReplacedStores } from './replaced-stores.ts';
import { asChildren, type OptionRow, readEntriesInPieces } from './rows/option-row.ts';
import { optionRows } from './table.ts';
import type { Options, WrittenOption } from './types.ts';
import { isRefusedBy, namingLine } from './validate/name-references.ts';
import { findWritten } from './written-options.ts';

/** What a configuration that is accepted has to say. */
export interface ConfigResult {
  readonly warnings: readonly ReportedProblem[];
  /** The warnings as nats-server prints them: a line each. `-t` refuses a file that has any. */
  readonly warningText: string;
}

/**
 * Reads a configuration file into `options`, over what they hold already. Throws ConfigFileError
 * with all errors and warnings.
 */
export function processConfigFile(path: string, io: OptionsIo, options: Options): ConfigResult {
  return atOnce(processConfigFileInPieces(path, io, options));
}

export function* processConfigFileInPieces(
  path: string,
  io: OptionsIo,
  options: Options,
): Pieces<ConfigResult> {
  options.configFile = path;
  if (path === '') return { warnings: [], warningText: '' };
  const parsed = yield* parseOrFail(() => parseConfigFileInPieces(path, sourceOf(io)));
  options.configDigest = parsed.digest;
  return yield* processRoot(parsed, path, io, options);
}

/** As processConfigFile, of a text; places name no file. */
export function processConfigString(
  text: string,
  io: OptionsIo,
  options: Options,
  audience = fileAudience,
): ConfigResult {
  return atOnce(processConfigStringInPieces(text, io, options, audience));
}

export function* processConfigStringInPieces(
  text: string,
  io: OptionsIo,
  options: Options,
  audience = fileAudience,
): Pieces<ConfigResult> {
  const parsed = yield* parseOrFail(() => parseConfigInPieces(text, { ...sourceOf(io), file: '' }));
  return yield* processRoot(parsed, '', io, options, audience);
}

function sourceOf(io: OptionsIo): Omit<ConfSource, 'file'> {
  return {
    readFile: (name) => io.readFile(name),
    env: (name) => io.env(name),
    isSecret: (key) => secretKeys().has(key.toLowerCase()),
  };
}

let secrets: Set<string> | undefined;

/** Keys of passwords, tokens and private keys, in whatever block they stand. */
function secretKeys(): Set<string> {
  if (secrets !== undefined) return secrets;
  const found = new Set<string>();
  const collect = (rows: readonly OptionRow<never>[]): void => {
    for (const row of rows) {
      if (row.secret) for (const key of row.keys) found.add(key);
      collect(row.children ?? []);
    }
  };
  collect(asChildren(optionRows));
  secrets = found;
  return found;
}

function* parseOrFail(parse: () => Pieces<ParsedConfig>): Pieces<ParsedConfig> {
  try {
    return yield* parse();
  } catch (error) {
    if (!(error instanceof ConfError)) throw error;
    const { file, line, column, message } = error;
    const place = { file, line, column };
    const problem = { line: placedText(error), message, place, natsLine: message };
    throw new ConfigFileError(problem.line, [problem], []);
  }
}

function* processRoot(
  parsed: ParsedConfig,
  file: string,
  io: OptionsIo,
  options: Options,
  audience: Audience = fileAudience,
): Pieces<ConfigResult> {
  const { root } = parsed;
  const context = new ParseContext(io, root);
  context.noteParsed(parsed);
  if (root.entries.size === 0) {
    context.warn(undefined, `${file}: config has no values or is empty`);
  }
  readSystemAccount(context, options);
  yield* readEntriesInPieces(context, root, optionRows, options);
  for (const read of context.deferred) context.guard(read);
  context.blameCommas();
  if (context.slips.length > 0) options.slips = [...(options.slips ?? []), ...context.slips];
  if (context.misreadKey !== undefined) options.misreadKey = context.misreadKey;
  noteReplacedStores(parsed.replacements, options);
  checkCalloutAccounts(context, options);
  notePortOrigins(root, options, audience);
  const written = yield* findWritten(context, asChildren(optionRows), audience);
  options.written = options.written.concat(written);
  pointAtNames(context.errors, written, options);
  // The options of a program may name files.
  const problemOf = (error: ConfigError): ReportedProblem =>
    toProblem(error, error.node?.file ? fileAudience : audience);
  const warnings = context.warnings.map(problemOf);
  const errors = context.errors.filter((error) => !(error instanceof BlockLost)).map(problemOf);
  const text = linesOf([...warnings, ...errors])
    .map((line) => `${line}\n`)
    .join('');
  if (errors.length > 0) throw new ConfigFileError(text, errors, warnings);
  return { warnings, warningText: text };
}

/** Gives each error about a name that does not exist the place of that name, and the nearest one. */
function pointAtNames(errors: ConfigError[], written: WrittenOption[], options: Options): void {
  const left = [...written];
  for (const error of errors) {
    const index = left.findIndex((one) => isRefusedBy(error.message, one));
    const [one] = index < 0 ? [] : left.splice(index, 1);
    if (one !== undefined) error.hint = namingLine(one, options);
  }
}

/** Each once: nats-server may have two complaints of what we say in one. */
export function linesOf(problems: readonly ReportedProblem[]): string[] {
  return [...new Set(problems.map(({ line }) => line))];
}

/** The system account comes first: other keys depend on it. Its key counts in lower case only. */
function readSystemAccount(context: ParseContext, options: Options): void {
  const node = context.root.entries.get('system_account') ?? context.root.entries.get('system');
  if (node === undefined) return;
  if (typeof node.value === 'string') options.systemAccount = node.value;
  else context.error(node, 'system account name must be a string');
}

function checkCalloutAccounts(context: ParseContext, options: Options): void {
  if (options.authCallout === undefined) return;
  const known = new Set(options.accounts.map((account) => account.name));
  if (options.mappings.length > 0) known.add('$G');
  for (const name of options.authCallout.allowedAccounts) {
    if (known.has(name)) continue;
    context.error(
      undefined,
      `auth_callout allowed account ${goQuote(name)} not found in configured accounts`,
    );
  }
}
