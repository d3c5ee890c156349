import { spanText } from '../../monitor/findings/wording.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';

const everyMs = 15_000;

/** Says what the command is doing for as long as `work` takes. */
export function withProgress<T>(
  doing: string,
  say: (line: string) => void,
  work: Promise<T>,
): Promise<T> {
  const beganMs = performance.now();
  const timer = nodeTimers.every(everyMs, () =>
    say(`Still ${doing} after ${spanText(performance.now() - beganMs)}`),
  );
  return work.finally(() => timer.clear());
}
