/**
 * Hot: finds the row of a subject in the table of internal subjects. Budget: no allocation; nearly every subject is sorted out
 * by its first two bytes. The patterns form a tree with one step for each byte.
 */
import { invariant } from '../base/invariant.ts';
import { type InternalSubject, internalSubjects, sessionConsumer } from './internal-subjects.ts';

const dot = 0x2e;
/** The hash of the client's id, and a unique id; `?` is any byte. */
const sessionConsumerForm = `${'?'.repeat(8)}_${'?'.repeat(22)}`;

/** Between clusters a reply subject may stand behind the way to its server, in the present form or an older one. */
const ways = [
  { prefix: Buffer.from('_GR_.'), length: '_GR_.123456.123456.'.length },
  { prefix: Buffer.from('$GR.'), length: '$GR.1234.'.length },
];

const steps: Step[] = [];
/** At `128 * step.index + byte`, the index of the step that this byte leads to; 0 for none. Patterns are ASCII. */
const afterByte = new Uint16Array(128 * 512);

/** A byte that a pattern names is tried first, then a wildcard, then `>`. No step has both kinds of wildcard. */
class Step {
  readonly index = steps.push(this) - 1;
  /** Of a pattern that ends here. */
  row: InternalSubject | undefined = undefined;
  afterAnyByte: Step | undefined = undefined;
  afterToken: Step | undefined = undefined;
  /** Of a pattern that has `>` here. */
  restRow: InternalSubject | undefined = undefined;
  /** Bytes of the way whose prefix ends here; 0: none does. */
  wayLength = 0;

  add(byte: number): Step {
    const at = 128 * this.index + byte;
    invariant(at < afterByte.length, 'the table of internal subjects has room for all patterns');
    return steps[(afterByte[at] ||= new Step().index)]!;
  }
}

/** Bits of `beginnings`. */
export const mayBe = { internal: 1, closedToMembers: 2 } as const;
/** What a subject may be, by its first two bytes as a big-endian number. 0: it is an ordinary one. */
export const beginnings = new Uint8Array(1 << 16);

const root = new Step();
for (const row of internalSubjects) for (const pattern of row.patterns) addPattern(pattern, row);
for (const { prefix, length } of ways) {
  prefix.reduce((step, byte) => step.add(byte), root).wayLength = length;
  beginnings[prefix.readUint16BE()] = mayBe.internal | mayBe.closedToMembers;
}

function addPattern(pattern: string, row: InternalSubject): void {
  let step = root;
  for (const char of pattern.replace(sessionConsumer, sessionConsumerForm).replace(/>$/, '')) {
    if (char === '*') step = step.afterToken ??= new Step();
    else if (char === '?') step = step.afterAnyByte ??= new Step();
    else step = step.add(char.charCodeAt(0));
  }
  if (pattern.endsWith('>')) step.restRow = row;
  else step.row = row;
  const isStrict = row.senders === 'raft' || row.senders === 'nobody';
  beginnings[Buffer.from(pattern).readUint16BE()]! |=
    mayBe.internal | (isStrict ? mayBe.closedToMembers : 0);
}

/**
 * The row of the subject in [start, end). Undefined: it is an ordinary one. It calls itself, with the step `from`, only where a
 * step has another way to go on.
 */
export function findInternal(
  buffer: Uint8Array,
  start: number,
  end: number,
  from = root,
): InternalSubject | undefined {
  let step = from;
  let widest: InternalSubject | undefined;
  for (let first = start, at = start; ;) {
    if (step.wayLength > 0) {
      at = first += step.wayLength;
      step = root;
    }
    widest = step.restRow ?? widest;
    if (at === end && step.row !== undefined) return step.row;
    const { afterAnyByte, afterToken } = step;
    const index = at < end && buffer[at]! < 128 ? afterByte[128 * step.index + buffer[at]!]! : 0;
    const after = index === 0 ? undefined : steps[index];
    if (after !== undefined && (afterAnyByte !== undefined || afterToken !== undefined)) {
      const found = findInternal(buffer, at + 1, end, after);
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

/** The same for a wire subject. */
export function internalRowOf(subject: string): InternalSubject | undefined {
  if (subject[0] !== '$' && subject[0] !== '_') return undefined;
  return findInternal(Buffer.from(subject, 'latin1'), 0, subject.length);
}

/** Outside the system account no client may send there, or have anybody send there. */
export function isClosed(row: InternalSubject | undefined): row is InternalSubject {
  return row !== undefined && row.senders !== 'clients' && row.senders !== 'operators';
}

export function isClosedSubject(subject: string): boolean {
  return isClosed(internalRowOf(subject));
}
