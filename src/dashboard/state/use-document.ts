/** Asks the server again and again: one request at a time, less often when it is slow, not while nobody looks. */
import { useEffect, useState } from 'preact/hooks';
import { type Documents, surveyedNames } from '../../monitor/dashboard/documents.ts';
import { reasonOf } from '../format.ts';
import { askForCluster } from './cluster-line.ts';
import { type Arguments, withArguments } from './route.ts';
import { Shared } from './shared.ts';

/** All ask on the same beat, so that numbers on the screen fit each other. */
const beatMs = 1200;
const restMsMax = 10_000;
const timeoutMs = 10_000;

export const isFrozen = new Shared(false);

export interface Loaded<Value> {
  /** The last one that came, also after an error. */
  value?: Value | undefined;
  error?: string | undefined;
}

/** Relative to the page, so that a base path or a proxy may stand in front. */
export async function fetchDocument<Name extends keyof Documents>(
  name: Name,
  args: Arguments,
  signal: AbortSignal,
): Promise<Documents[Name]> {
  if (surveyedNames.some((one) => one === name)) {
    const ofCluster = await askForCluster<Documents[Name]>(withArguments(name, args));
    if (ofCluster !== undefined) return ofCluster;
  }
  const url = withArguments(`${location.pathname.replace(/\/$/, '')}/${name}`, args);
  const response = await fetch(url, { signal }).catch(() => {
    throw new Error('The server does not respond');
  });
  if (!response.ok) throw new Error((await response.text()).trim() || `HTTP ${response.status}`);
  return response.json();
}

type Ask<Value> = (signal: AbortSignal, last: Value | undefined) => Promise<Value>;

interface Pace {
  /** Between two questions of a tab in the background; without it there are none. */
  hiddenRestMs?: number;
  /** A rest is so many times as long as the answer took. */
  restFactor?: number;
}

/** Begins anew when `key` changes. */
export function usePolled<Value>(key: string, ask: Ask<Value>, pace: Pace = {}): Loaded<Value> {
  const [loaded, setLoaded] = useState<Loaded<Value>>({});
  useEffect(() => {
    const stop = new AbortController();
    void poll(ask, setLoaded, stop.signal, pace);
    return () => stop.abort();
  }, [key]);
  return loaded;
}

async function poll<Value>(
  ask: Ask<Value>,
  tell: (loaded: Loaded<Value>) => void,
  stop: AbortSignal,
  { hiddenRestMs = Number.POSITIVE_INFINITY, restFactor = 10 }: Pace,
): Promise<void> {
  let last: Loaded<Value> = {};
  while (!stop.aborted) {
    const askedMs = performance.now();
    const elapsedMs = () => performance.now() - askedMs;
    last = await ask(AbortSignal.any([stop, AbortSignal.timeout(timeoutMs)]), last.value).then(
      (value) => ({ value }),
      (error) => ({ value: last.value, error: reasonOf(error) }),
    );
    if (!stop.aborted) tell(last);
    await rest(Math.min(restMsMax, elapsedMs() * restFactor));
    await nextBeat();
    const isUnwanted = () => isFrozen.value || (document.hidden && elapsedMs() < hiddenRestMs);
    while (!stop.aborted && isUnwanted()) await nextBeat();
  }
}

const rest = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const nextBeat = () => rest(beatMs - (Date.now() % beatMs));

export function useDocument<Name extends keyof Documents>(
  name: Name,
  args: Arguments,
): Loaded<Documents[Name]> {
  return usePolled(withArguments(name, args), (signal) => fetchDocument(name, args, signal));
}
