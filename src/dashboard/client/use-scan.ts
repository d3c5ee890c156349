/** Reads through a stream in the browser, within bounds, and tells how far it is. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { changes } from '../parts/dialog.tsx';
import { useShared } from '../state/shared.ts';
import { messagesFrom } from './jetstream-api.ts';
import type { Message } from './message.ts';

export interface ScanRules<Item> {
  stream: string;
  from: number;
  filter: string;
  /** Gets each message whole. Undefined: it is not wanted. */
  pick(message: Message): Item | undefined;
  foundMax: number;
  readMax: number;
}

export interface Scan<Item> {
  found: Item[];
  /** Messages. */
  read: number;
  /** The sequence at which to go on. */
  next: number;
  /** `full`: it has found enough. `halted`: by a bound, an error or the user. */
  state: 'running' | 'full' | 'halted' | 'ended';
  error?: string;
}

const readBytesMax = 64 * 1024 * 1024;
const progressMs = 200;

/** Begins when `key` changes, and after each change that the user has made. Until its first news it keeps the old finds. */
export function useScan<Item>(key: string, rules: ScanRules<Item>): Scan<Item> & { halt(): void } {
  const fresh = (): Scan<Item> => ({ found: [], read: 0, next: rules.from, state: 'running' });
  const [shown, show] = useState(fresh);
  const halt = useRef(() => {});
  const changed = useShared(changes);
  useEffect(() => {
    const scan = fresh();
    const notify = () => show({ ...scan, found: [...scan.found] });
    const timer = setInterval(notify, progressMs);
    const end = (state: Scan<Item>['state']): void => {
      if (scan.state !== 'running') return;
      scan.state = state;
      clearInterval(timer);
      notify();
    };
    halt.current = () => end('halted');
    show((last) => ({ ...scan, found: last.found }));
    read(scan, rules).then(end, (error) => {
      scan.error = reasonOf(error);
      end('halted');
    });
    return () => {
      scan.state = 'halted';
      clearInterval(timer);
    };
  }, [key, changed]);
  return { ...shown, halt: () => halt.current() };
}

async function read<Item>(scan: Scan<Item>, rules: ScanRules<Item>): Promise<Scan<Item>['state']> {
  const { stream, from, filter, foundMax, readMax } = rules;
  let bytes = 0;
  for await (const message of messagesFrom(stream, from, filter, Number.POSITIVE_INFINITY)) {
    if (scan.state !== 'running') return scan.state;
    const item = rules.pick(message);
    scan.next = message.sequence + 1;
    scan.read++;
    bytes += message.size + message.headers.length;
    if (item !== undefined && scan.found.push(item) >= foundMax) return 'full';
    if (scan.read >= readMax || bytes >= readBytesMax) return 'halted';
  }
  return 'ended';
}
