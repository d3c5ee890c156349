/** Reads the configuration file that a command is given. */
import { setBaselineOptions } from '../options/baseline-options.ts';
import { defaultOptions } from '../options/default-options.ts';
import { processConfigFileInPieces } from '../options/process-config.ts';
import type { Options } from '../options/types.ts';
import { checkOptions } from '../options/validate/validate-options.ts';
import { nodeConfigFiles } from '../platform/node/node-config-files.ts';
import { atOnce } from '../platform/work-turns.ts';

/** Throws if a server would refuse the file. */
export function readOptions(path: string): Options {
  const options = defaultOptions();
  atOnce(processConfigFileInPieces(path, nodeConfigFiles, options));
  setBaselineOptions(options);
  checkOptions(options);
  return options;
}
