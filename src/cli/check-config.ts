/** The arguments and the configuration of the commands that have the form `<name> check -c <file>`. */
import { setBaselineOptions } from '../options/baseline-options.ts';
import { defaultOptions } from '../options/default-options.ts';
import { processConfigFileInPieces } from '../options/process-config.ts';
import type { Options } from '../options/types.ts';
import { checkOptions } from '../options/validate/validate-options.ts';
import { nodeConfigFiles } from '../platform/node/node-config-files.ts';
import { atOnce } from '../platform/work-turns.ts';

/** Undefined unless the words are `check` and the flag with its file. */
export function configPathOf([verb, ...rest]: readonly string[]): string | undefined {
  const words = rest.length === 1 ? rest[0]!.split(/=(.*)/s, 2) : rest;
  const [flag = '', path] = words;
  return verb === 'check' && words.length === 2 && /^--?c(onfig)?$/.test(flag) ? path : undefined;
}

/** Throws if a server would refuse the file. */
export function readOptions(path: string): Options {
  const options = defaultOptions();
  atOnce(processConfigFileInPieces(path, nodeConfigFiles, options));
  setBaselineOptions(options);
  checkOptions(options);
  return options;
}
