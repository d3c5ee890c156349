import { useEffect, useState } from 'preact/hooks';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { reasonOf } from '../format.ts';
import { changes } from '../parts/dialog.tsx';
import { useShared } from '../state/shared.ts';
import type { Loaded } from '../state/use-document.ts';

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
    ask(stop.signal).then(
      (value) => tell({ value }),
      (error) => tell({ error: reasonOf(error) }),
    );
    return () => stop.abort();
  }, [key, changed]);
  return loaded;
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
