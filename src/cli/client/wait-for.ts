import { setTimeout as pause } from 'node:timers/promises';
import { spanText } from '../../monitor/findings/wording.ts';
import type { OnProgress } from '../terminal.ts';

const askEveryMs = 250;

/**
 * Waits for work that the servers do by themselves. `ask` resolves with what is still missing, or with undefined at the end. This
 * rejects when the text has not changed for `patienceMs`.
 */
export async function waitFor(
  ask: () => Promise<string | undefined>,
  patienceMs: number,
  onProgress: OnProgress,
): Promise<void> {
  let last = { text: '', sinceMs: 0 };
  for (let text = await ask(); text !== undefined; text = await ask()) {
    if (text !== last.text) last = { text, sinceMs: performance.now() };
    if (performance.now() - last.sinceMs > patienceMs)
      throw new Error(
        `nothing has changed for ${spanText(patienceMs)}: ${text}\nThe servers keep trying. Read their logs, and repeat the command to go on.`,
      );
    onProgress(text);
    await pause(askEveryMs);
  }
}
