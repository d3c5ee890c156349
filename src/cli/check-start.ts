import { errorText } from '../base/error-text.ts';
import { certificateTimes, expiryProblems } from '../options/read/certificate-times.ts';
import type { Options } from '../options/types.ts';
import { silentLogger } from '../platform/logger.ts';
import { nodePlatform } from '../platform/node/node.ts';
import { denialNote } from '../rights/explain.ts';
import { dryStart } from '../server/dry-start.ts';
import { certainRefusals, newRefusals } from '../server/listeners/peer-refusals.ts';
import { print } from './print.ts';

/** `tnatsd -t`: says whether the server would start, and what it would complain of. `next` are the options of `--test_reload`. Returns the exit code. */
export async function checkStart(options: Options, valid: string, next?: Options): Promise<number> {
  const platform = nodePlatform();
  const readFile = (path: string): Buffer => platform.disk.readFileSync(path);
  const source = { options: next ?? options, readFile };
  const problems = new Set([
    ...expiryProblems(certificateTimes(source.options, readFile), platform.clock.nowMs()),
    ...certainRefusals(source),
    ...newRefusals({ options, readFile }, source),
  ]);
  for (const problem of problems) print(2, `tnatsd: ${problem}\n`);
  if (problems.size > 0) return 1;
  const complain = (line: string): void => print(2, `tnatsd: warning: ${line}\n`);
  const logger = { ...silentLogger, warn: complain, error: complain };
  try {
    await dryStart(options, platform, logger);
  } catch (error) {
    const { advice = '' } = error as { advice?: string };
    print(2, `tnatsd: ${errorText(error)}\n${advice === '' ? '' : `tnatsd: ${advice}\n`}`);
    return 1;
  }
  for (const line of new Set(next?.slips)) complain(line);
  const note = denialNote(next ?? options);
  if (note !== undefined) print(2, `tnatsd: note: ${note}\n`);
  print(2, valid);
  return 0;
}
