import { useEffect, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { isFrozen } from '../state/use-document.ts';

const restMs = 500;

/** Runs `step` again and again, one at a time, while somebody looks. Returns why the last one has failed. */
export function useRepeated(isOn: boolean, step: () => Promise<void>): string | undefined {
  const [error, setError] = useState<string | undefined>(undefined);
  useEffect(() => {
    const stop = new AbortController();
    if (isOn) void repeat(step, setError, stop.signal);
    return () => stop.abort();
  }, [isOn]);
  return isOn ? error : undefined;
}

async function repeat(
  step: () => Promise<void>,
  notify: (error: string | undefined) => void,
  stop: AbortSignal,
): Promise<void> {
  for (let isFirst = true; !stop.aborted; isFirst = false) {
    if (isFirst || !(isFrozen.value || document.hidden))
      notify(await step().then(() => undefined, reasonOf));
    await new Promise((resolve) => setTimeout(resolve, restMs));
  }
}
