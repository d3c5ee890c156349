/**
 * Hot: finds the row of a subject in the table of internal subjects. Budget: no allocation; nearly every subject is sorted out
 * by its first byte, and `_INBOX` by its second. The patterns form a tree with one step for each byte.
 */
import { type InternalSubject, internalSubjects, sessionConsumer } from './internal-subjects.ts';

const dot = 0x2e;
const dollar = 0x24;
const underscore = 0x5f;
/** The second byte of both ways. */
const letterG = 0x47;
/** The hash of the client's id, and a unique id; `?` is any byte. */
const sessionConsumerForm = `${'?'.repeat(8)}_${'?'.repeat(22)}`;

/** Between clusters a reply subject may stand behind the way to its server, in the present form or an older one. */
const ways = [
  { prefix: Buffer.from('_GR_.'), length: '_GR_.123456.123456.'.length },
  { prefix: Buffer.from('$GR.'), length: '$GR.1234.'.length },
];

/** A byte that a pattern names is tried first, then a wildcard, then `>`. No step has both kinds of wildcard. */
class Step {
  /** Of a pattern that ends here. */
  row: InternalSubject | undefined = undefined;
  readonly bytes: number[] = [];
  readonly afterByte: Step[] = [];
  afterAnyByte: Step | undefined = undefined;
  afterToken: Step | undefined = undefined;
  /** Of a pattern that has `>` here. */
  restRow: InternalSubject | undefined = undefined;
  /** Bytes of the way whose prefix ends here; 0: none does. */
  wayLength = 0;

  add(byte: number): Step {
    if (!this.bytes.includes(byte)) {
      this.bytes.push(byte);
      this.afterByte.push(new Step());
    }
    return this.afterByte[this.bytes.indexOf(byte)]!;
  }
}

const root = new Step();
for (const row of internalSubjects) for (const pattern of row.patterns) addPattern(pattern, row);
for (const { prefix, length } of ways)
  prefix.reduce((step, byte) => step.add(byte), root).wayLength = length;

function addPattern(pattern: string, row: InternalSubject): void {
  let step = root;
  for (const char of pattern.replace(sessionConsumer, sessionConsumerForm).replace(/>$/, '')) {
    if (char === '*') step = step.afterToken ??= new Step();
    else if (char === '?') step = step.afterAnyByte ??= new Step();
    else step = step.add(char.charCodeAt(0));
  }
  if (pattern.endsWith('>')) step.restRow = row;
  else step.row = row;
}

/** Where a subject that begins at `start` begins without the ways in front of it. */
function behindWays(buffer: Uint8Array, start: number, end: number): number {
  let from = start;
  let step: Step | undefined = root;
  for (let at = from; step !== undefined && at < end;) {
    step = next(step, buffer[at++]!);
    if (step === undefined || step.wayLength === 0) continue;
    from += step.wayLength;
    at = from;
    step = root;
  }
  return from;
}

function next({ bytes, afterByte }: Step, byte: number): Step | undefined {
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === byte) return afterByte[i];
  return undefined;
}

/** It calls itself only where a step has another way to go on. */
function walk(
  from: Step,
  buffer: Uint8Array,
  start: number,
  end: number,
): InternalSubject | undefined {
  let step = from;
  let widest: InternalSubject | undefined;
  for (let at = start; ;) {
    widest = step.restRow ?? widest;
    if (at === end && step.row !== undefined) return step.row;
    const { afterAnyByte, afterToken } = step;
    const after = at < end ? next(step, buffer[at]!) : undefined;
    if (after !== undefined && (afterAnyByte !== undefined || afterToken !== undefined)) {
      const found = walk(after, buffer, at + 1, end);
      if (found !== undefined) return found;
    } else if (after !== undefined) {
      step = after;
      at++;
      continue;
    }
    if (afterToken !== undefined) {
      while (at < end && buffer[at] !== dot) at++;
      step = afterToken;
    } else if (afterAnyByte !== undefined && at < end && buffer[at++] !== dot) step = afterAnyByte;
    else return widest;
  }
}

/** 1 for the first two bytes of these rows, and of the ways that may stand in front of them. */
function beginningsOf(rows: readonly InternalSubject[]): Uint8Array {
  const beginnings = new Uint8Array(512);
  const patterns = rows.flatMap((row) => row.patterns).map((pattern) => Buffer.from(pattern));
  for (const bytes of [...patterns, ...ways.map(({ prefix }) => prefix)])
    beginnings[(bytes[0] === dollar ? 0 : 256) + bytes[1]!] = 1;
  return beginnings;
}

function begins(beginnings: Uint8Array, buffer: Uint8Array, start: number, end: number): boolean {
  const first = buffer[start];
  if ((first !== dollar && first !== underscore) || end - start < 2) return false;
  return beginnings[(first === dollar ? 0 : 256) + buffer[start + 1]!] === 1;
}

const ofAll = beginningsOf(internalSubjects);
const ofStrict = beginningsOf(
  internalSubjects.filter(({ senders }) => senders === 'raft' || senders === 'nobody'),
);

/** False: the subject in [start, end) is not internal. */
export function mayBeInternal(buffer: Uint8Array, start: number, end: number): boolean {
  return begins(ofAll, buffer, start, end);
}

/** False: every member may send on the subject in [start, end). */
export function mayBeClosedToMembers(buffer: Uint8Array, start: number, end: number): boolean {
  return begins(ofStrict, buffer, start, end);
}

/** The row of the subject in [start, end). Undefined: it is an ordinary one. */
export function findInternal(
  buffer: Uint8Array,
  start: number,
  end: number,
): InternalSubject | undefined {
  if (!mayBeInternal(buffer, start, end)) return undefined;
  const from = buffer[start + 1] === letterG ? behindWays(buffer, start, end) : start;
  return from < end ? walk(root, buffer, from, end) : undefined;
}

/** The same for a wire subject. */
export function internalRowOf(subject: string): InternalSubject | undefined {
  const first = subject.charCodeAt(0);
  if (first !== dollar && first !== underscore) return undefined;
  return findInternal(Buffer.from(subject, 'latin1'), 0, subject.length);
}

/** Outside the system account no client may send there, or have anybody send there. */
export function isClosed(row: InternalSubject | undefined): row is InternalSubject {
  return row !== undefined && row.senders !== 'clients' && row.senders !== 'operators';
}

export function isClosedSubject(subject: string): boolean {
  return isClosed(internalRowOf(subject));
}
