/** The output of a long command: its results on the standard output, and its progress on the standard error. */
import { errorText } from '../base/error-text.ts';
import { spanText } from '../monitor/findings/wording.ts';
import { nodeTimers } from '../platform/node/node-timers.ts';
import { asksForHelp } from './command-line.ts';
import { printable } from './doctor-verdict.ts';
import { print } from './print.ts';
import { ProgressLine } from './progress-line.ts';

/** Sets the text that says how far the work is. */
export type OnProgress = (detail: string) => void;
/** Resolves with its errors. */
export type Job = () => Promise<string[]>;

const refreshMs = 250;
const clock = { monotonicMs: (): number => performance.now() };
const progress = new ProgressLine(clock, process.stderr, (text) => print(2, text));

export function say(line: string): void {
  progress.clear();
  print(1, `${printable(line)}\n`);
}

/** Shows what the command is doing for as long as `work` takes. */
export async function withProgress<T>(
  doing: string,
  work: (onProgress: OnProgress) => Promise<T>,
): Promise<T> {
  const beganMs = clock.monotonicMs();
  let detail = '';
  const show = (): void =>
    progress.show(printable(`${doing}${detail} (${spanText(clock.monotonicMs() - beganMs)})`));
  const timer = nodeTimers.every(refreshMs, show);
  show();
  try {
    return await work((text) => (detail = `: ${text}`));
  } finally {
    timer.clear();
    progress.clear();
  }
}

/** Runs a command, and resolves with its exit code. `jobOf` throws if the command line is wrong. */
export async function runJob(
  args: readonly string[],
  program: string,
  usage: string,
  jobOf: (args: readonly string[]) => Job,
): Promise<number> {
  if (asksForHelp(args)) {
    print(1, usage);
    return 0;
  }
  let job: Job;
  try {
    job = jobOf(args);
  } catch (error) {
    print(2, `${program}: ${printable(errorText(error))}\n\n${usage}`);
    return 2;
  }
  const errors = await job().catch((error: unknown) => errorText(error).split('\n'));
  for (const error of errors) print(2, `${program}: ${printable(error)}\n`);
  return errors.length === 0 ? 0 : 1;
}
