import { errorText } from '../base/error-text.ts';
import { goQuote } from '../base/go-quote.ts';
import { emptyTls } from '../options/default-options.ts';
import { flagRows } from '../options/flags.ts';
import type { OptionsIo } from '../options/options-io.ts';
import { tlsFilesProblem } from '../options/read/tls-files.ts';
import { secureCipherSuites } from '../options/read/tls-names.ts';
import type { Options } from '../options/types.ts';
import { atOnce, inPieces, type Pieces } from '../platform/work-turns.ts';
import { CommandLineError, checkRoutes, overrideCluster, overrideRoutes } from './cluster-flags.ts';
import { FlagError, type ParsedFlags, parseGoFlags, type SetFlag } from './go-flags.ts';
import { redactArgs } from './redact.ts';
import { tlsHelpText, usageText } from './usage.ts';
import { versionLine } from './version.ts';
import { wrongFlagText, wrongWordText } from './wrong-words.ts';

/*
 * From the command line to the options of the server, in nats-server's order (server/opts.go,
 * ConfigureOptions): flags that only print something; words; --signal; the configuration file; then the
 * flags again, so that they win over the file; last the flags that mean several options at once.
 */

/** The functions that this file needs from the layers below. main.ts and tests pass them in. */
export interface ConfigureParts {
  readonly program: 'tnatsd' | 'nats-server';
  readonly io: OptionsIo;
  emptyOptions(): Options;
  /**
   * Reads the file into the options. Throws an Error whose message is the complete text for a
   * file that cannot be used; returns the warnings (whole lines) of one that can.
   */
  readConfigFile(path: string, options: Options): string | Pieces<string>;
  /** Throws if a server would refuse them, or to reload `next`: then with the code `RELOAD_REFUSED` if a restart would do. */
  checkOptions(options: Options, next: Options | undefined): void;
  jsonSchema(): string;
}

export type Outcome =
  /** Nothing to run: print and leave. */
  | {
      readonly kind: 'exit';
      readonly code: number;
      readonly stdout: string;
      readonly stderr: string;
    }
  /** `--signal` was given: `command[=pid]`. */
  | { readonly kind: 'signal'; readonly signal: string }
  /** tnatsd's `-t` on a valid file: check whether the server would start. `valid` is the line to print if it would. */
  | {
      readonly kind: 'check';
      readonly options: Options;
      /** The options of `--test_reload`. */
      readonly next: Options | undefined;
      readonly valid: string;
    }
  | {
      readonly kind: 'run';
      readonly options: Options;
      /** Warnings of the configuration file, for standard error. */
      readonly warnings: string;
      /** Reads the configuration file again and puts the flags over it. Throws like `configure`. */
      reread(): Pieces<Options>;
    };

function printed(stdout: string): Outcome {
  return { kind: 'exit', code: 0, stdout, stderr: '' };
}

function refused(program: string, message: string, code = 1): Outcome {
  return { kind: 'exit', code, stdout: '', stderr: `${program}: ${message}\n` };
}

/** A command line of tnatsd that cannot be read. */
function misused(message: string): Outcome {
  const stderr = `tnatsd: ${message}; tnatsd --help lists the flags\n`;
  return { kind: 'exit', code: 2, stdout: '', stderr };
}

/** The value of a flag that the command line handles itself: the last one given. */
function own(flags: ParsedFlags, name: string): SetFlag['value'] | undefined {
  return flags.set.findLast((flag) => flag.row.names.includes(name))?.value;
}

/** Does `configure` call `readConfigFile` or `jsonSchema` for them? */
export function asksForTable(args: readonly string[]): boolean {
  try {
    const { set } = parseGoFlags(flagRows, args);
    return set.some(({ row }) =>
      ['config', 'json-schema'].some((name) => row.names.includes(name)),
    );
  } catch {
    return false;
  }
}

/** Parses the arguments (without the program's own path) into what is to be done. */
export function configure(args: readonly string[], parts: ConfigureParts): Outcome {
  let flags: ParsedFlags;
  try {
    flags = parseGoFlags(flagRows, args);
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    if (parts.program === 'tnatsd') return misused(wrongFlagText(error));
    // As nats-server: the usage follows on standard output, and the exit code is 0.
    const stdout = `${usageText(parts.program)}\n`;
    return { kind: 'exit', code: 0, stdout, stderr: `${error.message}\n` };
  }
  const asked = askedFor(flags, parts);
  if (asked !== undefined) return asked;
  const signal = own(flags, 'signal');
  if (typeof signal === 'string' && signal !== '') return { kind: 'signal', signal };
  try {
    return toRun(flags, parts);
  } catch (error) {
    const needsRestart = (error as { code?: string }).code === 'RELOAD_REFUSED';
    return refused(parts.program, errorText(error), needsRestart ? 3 : 1);
  }
}

/** Handles the flags for version, help and the like, and bare words, of which only `version` and `help` have a meaning. */
function askedFor(flags: ParsedFlags, parts: ConfigureParts): Outcome | undefined {
  const word = flags.words[0]?.toLowerCase();
  if (own(flags, 'version') === true) return printed(`${versionLine(parts.program)}\n`);
  if (own(flags, 'help') === true) return printed(`${usageText(parts.program)}\n`);
  if (own(flags, 'help_tls') === true) return printed(tlsHelpText());
  if (own(flags, 'json-schema') === true) return printed(`${parts.jsonSchema()}\n`);
  if (word === undefined) return undefined;
  if (word === 'version') return printed(`${versionLine(parts.program)}\n`);
  if (word === 'help') return printed(`${usageText(parts.program)}\n`);
  const given = flags.words[0] ?? '';
  if (parts.program === 'tnatsd') return misused(wrongWordText(given));
  return refused(parts.program, `unrecognized command: ${goQuote(given)}`);
}

function toRun(flags: ParsedFlags, parts: ConfigureParts): Outcome {
  const path = String(own(flags, 'config') ?? '');
  const checkOnly = own(flags, 't') === true;
  if (checkOnly && path === '') {
    throw new CommandLineError(
      'must specify [-c, --config] option to check configuration file syntax',
    );
  }
  if (checkOnly) return check(flags, path, parts);
  if (own(flags, 'test_reload'))
    throw new CommandLineError('--test_reload can only be used together with -t');
  const { options, warnings } = atOnce(readOptions(flags, path, parts));
  return {
    kind: 'run',
    options,
    warnings,
    *reread() {
      return (yield* readOptions(flags, path, parts)).options;
    },
  };
}

/**
 * `-t`: a warning counts as an error. nats-server checks only the options; tnatsd also checks whether it could start with
 * them.
 */
function check(flags: ParsedFlags, path: string, parts: ConfigureParts): Outcome {
  const { program } = parts;
  const options = parts.emptyOptions();
  const warnings = atOnce(inPieces(parts.readConfigFile(path, options)));
  if (warnings !== '') return refused(program, warnings);
  const nextPath = String(own(flags, 'test_reload') ?? '');
  const optionsOf = (file: string): Options => atOnce(readOptions(flags, file, parts)).options;
  parts.checkOptions(optionsOf(path), nextPath === '' ? undefined : optionsOf(nextPath));
  const reloadable = nextPath && `${program}: configuration file ${nextPath} can be reloaded\n`;
  const valid = `${program}: configuration file ${path} is valid (${options.configDigest})\n${reloadable}`;
  if (program === 'nats-server') return { kind: 'exit', code: 0, stdout: '', stderr: valid };
  const next = nextPath === '' ? undefined : optionsOf(nextPath);
  return { kind: 'check', options: optionsOf(path), next, valid };
}

function* readOptions(
  flags: ParsedFlags,
  path: string,
  parts: ConfigureParts,
): Pieces<{ options: Options; warnings: string }> {
  const options = parts.emptyOptions();
  // Once before the file, because the file's meaning may depend on a flag, and once after it.
  applyFlags(flags, options);
  noteExplicit(flags, options);
  let warnings = '';
  if (path !== '') {
    warnings = yield* inPieces(parts.readConfigFile(path, options));
    applyFlags(flags, options);
  }
  applyCombined(flags, options, parts.io);
  return { options, warnings };
}

/** Flags that stand for two or three others; applied last, in this order. */
const COMBINED = ['DV', 'DVV', 'VV'];

function applyFlags(flags: ParsedFlags, options: Options): void {
  for (const { row, typed, value } of flags.set) {
    if (!COMBINED.includes(row.names[0] ?? '')) row.apply?.(options, value);
    if (row.listener !== undefined)
      options.portOrigins[row.listener] = `"${redactArgs(typed).join(' ')}"`;
  }
}

/** Remembers the booleans that were set by flag: a reload must not undo them. */
function noteExplicit(flags: ParsedFlags, options: Options): void {
  for (const { row, value } of flags.set) {
    for (const name of row.explicit ?? []) options.inCmdLine[name] = value === true;
  }
}

function applyCombined(flags: ParsedFlags, options: Options, io: OptionsIo): void {
  const given = (name: string) => flags.set.findLast((flag) => flag.row.names.includes(name));
  if (given('cluster') !== undefined) overrideCluster(options);
  for (const name of COMBINED) {
    const flag = given(name);
    if (flag !== undefined) flag.row.apply?.(options, flag.value);
  }
  if (given('routes') !== undefined) overrideRoutes(options);
  const tls = flags.set.filter((flag) => flag.name.startsWith('tls'));
  if (given('tls')?.value === false) options.tls = undefined;
  else if (tls.length > 0) overrideTls(options, io);
  checkRoutes(options);
}

/** `--tls…`: a tls block made of flags takes the place of the file's. */
function overrideTls(options: Options, io: OptionsIo): void {
  if (options.tlsCert === '') {
    throw new CommandLineError('TLS Server certificate must be present and valid');
  }
  if (options.tlsKey === '') {
    throw new CommandLineError('TLS Server private key must be present and valid');
  }
  const tls = {
    ...emptyTls(),
    certFile: options.tlsCert,
    keyFile: options.tlsKey,
    caFile: options.tlsCaCert,
    verify: options.tlsVerify,
    verifyOptional: options.tlsVerifyOptional,
    cipherSuites: [...secureCipherSuites],
  };
  const problem = tlsFilesProblem(io, tls);
  if (problem !== undefined) throw new CommandLineError(problem);
  options.tls = tls;
}
