/**
 * Hot: what the reply subject of a message says about its fast batch (ADR-50):
 * `<inbox>.<id>.<flow>.<gap>.<sequence>.<operation>.$FI`. Messages of one batch follow each other: all before the
 * sequence is read once.
 */
export interface FastReply {
  readonly id: string;
  readonly flow: number;
  readonly gapOk: boolean;
  readonly sequence: number;
  readonly ping: boolean;
  readonly commit: boolean;
  readonly commitEob: boolean;
}

const suffix = '.$FI';
const flowDefault = 10;
const flowMax = 65_535;
const operations = { start: 0, append: 1, commit: 2, commitEob: 3, ping: 4 };

interface Opening {
  /** With the dot behind it. */
  readonly text: string;
  readonly id: string;
  readonly flow: number;
  readonly gapOk: boolean;
}

export class FastReplies {
  private last: Opening | undefined = undefined;

  /** Undefined: no fast batch. Null: it ends like one and is none. */
  parse(reply: string): FastReply | undefined | null {
    if (!reply.endsWith(suffix) || reply.length === suffix.length) return undefined;
    const operationEnd = reply.length - suffix.length;
    const sequenceEnd = reply.lastIndexOf('.', operationEnd - 1);
    const gapEnd = reply.lastIndexOf('.', sequenceEnd - 1);
    if (gapEnd <= 0 || sequenceEnd <= 0) return null;
    const opening = this.openingOf(reply, gapEnd);
    if (opening === undefined) return null;
    const operation = digits(reply, sequenceEnd + 1, operationEnd);
    const sequence = digits(reply, gapEnd + 1, sequenceEnd);
    if (!isPossible(operation, sequence)) return null;
    return {
      id: opening.id,
      flow: opening.flow,
      gapOk: opening.gapOk,
      sequence,
      ping: operation === operations.ping,
      commitEob: operation === operations.commitEob,
      commit: operation === operations.commit || operation === operations.commitEob,
    };
  }

  private openingOf(reply: string, gapEnd: number): Opening | undefined {
    const { last } = this;
    if (last !== undefined && last.text.length === gapEnd + 1 && reply.startsWith(last.text)) {
      return last;
    }
    this.last = readOpening(reply, gapEnd);
    return this.last;
  }
}

function readOpening(reply: string, gapEnd: number): Opening | undefined {
  const flowEnd = reply.lastIndexOf('.', gapEnd - 1);
  const idEnd = reply.lastIndexOf('.', flowEnd - 1);
  const idDot = reply.lastIndexOf('.', idEnd - 1);
  if (idDot < 0 || idEnd <= 0 || flowEnd <= 0) return undefined;
  const gap = reply.slice(flowEnd + 1, gapEnd);
  if (gap !== 'ok' && gap !== 'fail') return undefined;
  const asked = digits(reply, idEnd + 1, flowEnd);
  return {
    text: reply.slice(0, gapEnd + 1),
    id: reply.slice(idDot + 1, idEnd),
    flow: asked <= 0 ? flowDefault : Math.min(asked, flowMax),
    gapOk: gap === 'ok',
  };
}

function isPossible(operation: number, sequence: number): boolean {
  if (operation < operations.start || operation > operations.ping) return false;
  if (sequence <= 0 || sequence > Number.MAX_SAFE_INTEGER) return false;
  if (sequence > 1) return operation !== operations.start;
  return operation !== operations.commitEob && operation !== operations.append;
}

/** -1: not a number. */
function digits(text: string, start: number, end: number): number {
  if (start >= end) return -1;
  let value = 0;
  for (let i = start; i < end; i++) {
    const digit = text.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}
