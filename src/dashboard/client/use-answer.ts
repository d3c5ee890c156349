import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { reasonOf } from '../format.ts';
import { changes } from '../parts/dialog.tsx';
import { useShared } from '../state/shared.ts';
import { type Loaded, usePolled } from '../state/use-document.ts';
import { isForbidden } from './jetstream-api.ts';

let asking = 0;

/** No `useAnswer` waits. */
export const isIdle = (): boolean => asking === 0;

/** Asks when `key` changes, and after each change that the user has made. A long `ask` looks at its signal. */
export function useAnswer<Value>(
  key: string,
  ask: (signal: AbortSignal) => Promise<Value>,
): Loaded<Value> {
  const [loaded, setLoaded] = useState<Loaded<Value>>({});
  const changed = useShared(changes);
  useEffect(() => {
    const stop = new AbortController();
    const tell = (next: Loaded<Value>) => stop.signal.aborted || setLoaded(next);
    asking++;
    ask(stop.signal)
      .finally(() => asking--)
      .then(
        (value) => tell({ value }),
        (error) => tell({ error: reasonOf(error) }),
      );
    return () => stop.abort();
  }, [key, changed]);
  return loaded;
}

/** Also asks again and again, so that it shows changes from outside. A forbidden request is not repeated, because the server logs each. */
export function useFollowed<Value>(key: string, ask: () => Promise<Value>): Loaded<Value> {
  const id = `${key} ${useShared(changes)}`;
  const refusal = useMemo<{ error?: unknown }>(() => ({}), [id]);
  const known = useRef<Value | undefined>(undefined);
  const { value, error } = usePolled(id, async () => {
    if (refusal.error !== undefined) throw refusal.error;
    return ask().catch((thrown) => {
      if (isForbidden(thrown)) refusal.error = thrown;
      throw thrown;
    });
  });
  known.current = value ?? known.current;
  return { value: known.current, error };
}

/** Asks about each name, `atOnce` at a time, and shows each answer when it comes: one that is slow holds up no other. */
export function useEach<Value>(
  names: readonly string[],
  ask: (name: string) => Promise<Value>,
  atOnce = names.length,
): ReadonlyMap<string, Loaded<Value>> {
  const [answers, setAnswers] = useState(new Map<string, Loaded<Value>>());
  const changed = useShared(changes);
  useEffect(() => {
    const waiting = [...names];
    let isWanted = true;
    async function work(): Promise<void> {
      for (let name = waiting.shift(); name !== undefined && isWanted; name = waiting.shift()) {
        const key = name;
        const answer = await ask(key).then(
          (value) => ({ value }),
          (error) => ({ error: reasonOf(error) }),
        );
        if (isWanted) setAnswers((known) => new Map(known).set(key, answer));
      }
    }
    setAnswers((known) => new Map([...known].filter(([name]) => names.includes(name))));
    for (let i = 0; i < atOnce; i++) void work();
    return () => {
      isWanted = false;
    };
  }, [JSON.stringify(names), changed]);
  return answers;
}

/** Searches and pages names that the page has. */
export function useNames(names: readonly string[], textOf = (name: string) => name) {
  const [{ search, offset }, ask] = useState({ search: '', offset: 0 });
  const found = search
    ? names.filter((name) => textOf(name).toLowerCase().includes(search.toLowerCase()))
    : names;
  return {
    shown: found.slice(offset, offset + rowsPerPage),
    search: { value: search, onSearch: (text: string) => ask({ search: text, offset: 0 }) },
    pager: {
      page: { total: found.length, offset },
      onTurn: (to: number) => ask({ search, offset: to }),
    },
  };
}
