/** Reads through a stream in the browser, within bounds, and tells how far it is. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { changes } from '../parts/dialog.tsx';
import { useShared } from '../state/shared.ts';
import { messagesFrom, streamInfo } from './jetstream-api.ts';
import type { Message } from './message.ts';
import { messagesBackwards } from './messages-backwards.ts';

export interface Course {
  filter: string;
  /** It may lie outside of the stream. */
  from: number;
  isBackwards?: boolean;
}

export interface ScanRules<Item> {
  stream: string;
  course(): Course | Promise<Course>;
  /** Gets each message whole. Undefined: it is not wanted. */
  pick(message: Message): Item | undefined;
  /** Both are for one round. */
  foundMax: number;
  readMax: number;
}

export interface Scan<Item> {
  /** In the order of the stream. */
  found: Item[];
  /** Messages, and their size. */
  read: number;
  readBytes: number;
  /** The sequences that it has covered; none while `high` is below `low`. */
  low: number;
  high: number;
  course?: Course;
  /** Of the stream, when the round began. */
  lastSequence: number;
  /** `halted`: by a bound, an error or the user. */
  state: 'running' | 'halted' | 'ended';
  error?: string | undefined;
}

interface Controls {
  halt(): void;
  /** Adds another round to what was found. */
  resume(): void;
}

const readBytesMax = 64 * 1024 * 1024;
const progressMs = 200;

function freshScan<Item>(): Scan<Item> {
  return { found: [], read: 0, readBytes: 0, low: 1, high: 0, lastSequence: 0, state: 'running' };
}

/** Begins when `key` changes, and after each change that the user has made. Until its first news it keeps the old finds. */
export function useScan<Item>(key: string, rules: ScanRules<Item>): Scan<Item> & Controls {
  const [shown, show] = useState(freshScan<Item>);
  const [resumed, setResumed] = useState({ key, rounds: 1 });
  const rounds = resumed.key === key ? resumed.rounds : 1;
  const id = `${key} ${useShared(changes)}`;
  const last = useRef<{ id: string; scan: Scan<Item>; halt(): void }>(null);
  useEffect(() => {
    const before = last.current?.id === id ? last.current.scan : freshScan<Item>();
    const scan: Scan<Item> = { ...before, state: 'running', error: undefined };
    const notify = () => show({ ...scan, found: [...scan.found] });
    const timer = setInterval(notify, progressMs);
    const end = (state: Scan<Item>['state']): void => {
      if (scan.state !== 'running') return;
      scan.state = state;
      clearInterval(timer);
      notify();
    };
    last.current = { id, scan, halt: () => end('halted') };
    show(({ found }) => ({ ...scan, found }));
    read(scan, rules, rounds).then(end, (error) => {
      scan.error = reasonOf(error);
      end('halted');
    });
    return () => {
      scan.state = 'halted';
      clearInterval(timer);
    };
  }, [id, rounds]);
  return {
    ...shown,
    halt: () => last.current?.halt(),
    resume: () => setResumed({ key, rounds: rounds + 1 }),
  };
}

async function read<Item>(
  scan: Scan<Item>,
  rules: ScanRules<Item>,
  rounds: number,
): Promise<Scan<Item>['state']> {
  const { stream, foundMax, readMax } = rules;
  const course = scan.course ?? (await rules.course());
  const { state } = await streamInfo(stream);
  const [first, last] = [Math.max(1, state.first_seq), state.last_seq];
  if (scan.course === undefined) begin(scan, course, last);
  scan.lastSequence = last;
  const messages = course.isBackwards
    ? messagesBackwards(stream, first, scan.low - 1, course.filter)
    : messagesFrom(stream, scan.high + 1, course.filter, Number.POSITIVE_INFINITY);
  for await (const message of messages) {
    if (scan.state !== 'running') return scan.state;
    add(scan, message, rules.pick(message));
    const used = [scan.found.length / foundMax, scan.read / readMax, scan.readBytes / readBytesMax];
    if (Math.max(...used) >= rounds) return 'halted';
  }
  if (course.isBackwards) scan.low = Math.min(scan.low, first);
  else scan.high = Math.max(scan.high, last);
  return 'ended';
}

function begin<Item>(scan: Scan<Item>, course: Course, last: number): void {
  scan.course = course;
  scan.high = course.isBackwards ? Math.min(course.from, last) : course.from - 1;
  scan.low = scan.high + 1;
}

function add<Item>(scan: Scan<Item>, message: Message, item: Item | undefined): void {
  scan.low = Math.min(scan.low, message.sequence);
  scan.high = Math.max(scan.high, message.sequence);
  scan.read++;
  scan.readBytes += message.size + message.headers.length;
  if (item !== undefined) scan.found[scan.course?.isBackwards ? 'unshift' : 'push'](item);
}
