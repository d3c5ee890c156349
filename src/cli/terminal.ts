/** The output of a long command: its results on the standard output, and its progress on the standard error. */
import { errorText } from '../base/error-text.ts';
import { spanText } from '../monitor/findings/wording.ts';
import { nodeTimers } from '../platform/node/node-timers.ts';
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

/** Resolves with the exit code. */
export async function runJob(program: string, job: Job): Promise<number> {
  const errors = await job().catch((error: unknown) => errorText(error).split('\n'));
  for (const error of errors) print(2, `${program}: ${printable(error)}\n`);
  return errors.length === 0 ? 0 : 1;
}
