/**
 * Hot: turns the bytes of a client connection into operations. Budget: no allocation and no copy
 * per message, except for a message cut by a chunk border. Guarded by the bench rows publish only.
 *
 * Bytes are parsed where they arrived: the name is looked up, the line split once, arguments are offsets. What is
 * left of an unfinished line or small message is kept (`rest`) and put in front of the next chunk,
 * into the headroom of the read area; an unfinished big message is collected in a buffer of its
 * exact size (`big`). So every operation is parsed from contiguous bytes, and the result cannot
 * depend on where the stream was cut.
 *
 * Faithful to nats-server's state machine in the odd cases: operations in any case, junk behind
 * PING/PONG/+OK up to LF, the first byte behind `PUB ` belongs to the argument whatever it is, a
 * CR anywhere in a line drops the byte before LF, a wrong byte in an operation's name fails at once.
 */
import { giveBackMemory, takeMemory } from '../base/reused-memory.ts';
import { InboundMsg } from './inbound-msg.ts';
import { ignoreArguments, line, readMessageArguments, splitLine } from './message-arguments.ts';

/** What the parser tells its connection. Ranges refer to `buffer` and die with the call. */
export interface ClientOperations {
  /** True until a needed CONNECT was accepted: every other operation goes to `onGate` first. */
  awaitingAuth: boolean;
  readonly connection: {
    /** Set by any callback that closed the connection, or is about to: parsing stops. */
    readonly doomed: boolean;
    readonly headers: boolean;
  };
  /** Set by onConnect and onGate while an answer is awaited: parsing stops until `resume`. */
  suspended: boolean;
  /** Asked once for each chunk. */
  readonly maxControlLine: number;
  readonly maxConnectLine: number;
  traceIn: boolean;
  /**
   * An operation other than CONNECT came first; returns false when it is refused (and closed), or
   * when the answer is awaited (`suspended`): it is parsed again then.
   */
  onGate(): boolean;
  /** Asked before a SUB. False: it is `suspended`, and the operation is parsed again afterwards. */
  admitsRate?(bytes: number): boolean;
  onConnect(buffer: Buffer, start: number, end: number): void;
  onInfo(buffer: Buffer, start: number, end: number): void;
  onPing(): void;
  onPong(): void;
  onSub(buffer: Buffer, start: number, end: number): void;
  onUnsub(buffer: Buffer, start: number, end: number): void;
  /** The control line of a message is complete; its payload may not be. False: refused, or `suspended` as above. */
  onMessageLine(msg: InboundMsg): boolean;
  onMessage(msg: InboundMsg): void;
  onPeerError(text: string): void;
  onTrace(operation: string, buffer: Buffer, start: number, end: number): void;
  /** Not an operation, or a payload that does not end in CRLF. `at` is the offending byte. */
  onUnknownOperation(buffer: Buffer, at: number, end: number): void;
  onControlLineExceeded(buffer: Buffer, start: number, end: number, isConnect: boolean): void;
  /** A line of a known operation that cannot be understood; closes without -ERR. */
  onMalformed(operation: string, reason: string, buffer: Buffer, start: number, end: number): void;
}

/** The place where sockets deliver: bytes start at `headroom`, which is free for what was left. */
export interface ReadBuffer {
  readonly buffer: Buffer;
  readonly view: DataView;
  /** Where `buffer` lies in the arena (base/arena.ts); -1 or absent outside. */
  readonly base?: number;
  readonly headroom: number;
}

const SP = 0x20;
const TAB = 0x09;
const CR = 0x0d;
const LF = 0x0a;
const letterC = 0x63;
/** Messages longer than this are collected in a buffer of their own when they are cut. */
const bigMessage = 8 * 1024;
/** Room behind parsed bytes: one sentinel byte, and reads of 4 bytes at a time. */
export const parseSlack = 16;

/** The message that is being parsed: one for the process, see InboundMsg. */
const msg = new InboundMsg();

const operations = [
  'PUB',
  'HPUB',
  'HMSG',
  'SUB',
  'UNSUB',
  'PING',
  'PONG',
  'CONNECT',
  'INFO',
  '+OK',
  '-ERR',
] as const;
type Operation = (typeof operations)[number];

/**
 * The names of the operations as a tree. `nameSteps[256 * step + byte]` is the next step, or 0 if no name goes on so. From
 * `firstName` on, a step is the end of a name.
 */
const firstName = 32;
const nameSteps = new Uint8Array(256 * firstName);
let lastStep = 0;
for (const [index, name] of operations.entries()) {
  for (let i = 0, step = 0; i < name.length; i++) {
    const row = 256 * step;
    step = nameSteps[row + name.charCodeAt(i)] ||=
      i === name.length - 1 ? firstName + index : ++lastStep;
    nameSteps[row + name.toLowerCase().charCodeAt(i)] = step;
  }
}

/** Results of parseOne beside an offset. */
const needMore = -1;
const stop = -2;

export class ClientParser {
  private readonly to: ClientOperations;
  /** Unparsed bytes of the last chunk. */
  private rest: Buffer | null = null;
  /** The private copy that is being parsed, and `rest` as a part of such a copy, up to its end. */
  private copy: Buffer | null = null;
  private restWithSlack: Buffer | null = null;
  /** A big message being collected: its bytes so far, of `bigSize`. */
  private big: Buffer | null = null;
  private bigFilled = 0;
  private bigSize = 0;
  /** The line of the unfinished message was already checked and reported. */
  private lineDone = false;
  private maxControlLine = 0;

  constructor(to: ClientOperations) {
    this.to = to;
  }

  /** Bytes held for this connection between chunks. */
  get bufferedBytes(): number {
    return (this.rest?.length ?? 0) + (this.big?.length ?? 0);
  }

  /** Parses `count` new bytes standing at the headroom of `area`. */
  parse(area: ReadBuffer, count: number): void {
    let start = area.headroom;
    const end = start + count;
    if (this.big !== null) {
      start = this.fillBig(area.buffer, start, end);
      if (this.big !== null || start === end) return;
    }
    const rest = this.rest;
    if (rest === null) {
      this.run(area.buffer, area.view, area.base ?? -1, start, end);
      return;
    }
    this.rest = null;
    if (this.to.suspended || this.restWithSlack !== null || rest.length > area.headroom) {
      this.runCopy(
        Buffer.concat([rest, area.buffer.subarray(start, end), Buffer.alloc(parseSlack)]),
      );
      return;
    }
    start -= rest.length;
    rest.copy(area.buffer, start);
    this.run(area.buffer, area.view, area.base ?? -1, start, end);
  }

  /** Goes on with what was kept while the connection was suspended. */
  resume(): void {
    const rest = this.rest;
    if (rest === null) return;
    this.rest = null;
    this.runCopy(this.restWithSlack ?? Buffer.concat([rest, Buffer.alloc(parseSlack)]));
  }

  private runCopy(copy: Buffer): void {
    const view = new DataView(copy.buffer, copy.byteOffset, copy.length);
    this.restWithSlack = null;
    this.copy = copy;
    this.run(copy, view, -1, 0, copy.length - parseSlack);
    this.copy = null;
  }

  private run(buffer: Buffer, view: DataView, base: number, from: number, end: number): void {
    const to = this.to;
    // The sentinel ends every scan for a token or line inside the buffer.
    buffer[end] = 0;
    msg.buffer = buffer;
    msg.view = view;
    msg.base = base;
    this.maxControlLine = to.maxControlLine;
    for (let at = from; at >= 0 && at < end && !to.connection.doomed;)
      at = to.suspended ? this.keep(buffer, at, end) : this.parseOne(buffer, at, end);
  }

  /** One operation at `at`; returns where the next begins, or needMore/stop. */
  private parseOne(buffer: Buffer, at: number, end: number): number {
    const to = this.to;
    if (to.awaitingAuth && (buffer[at]! | 0x20) !== letterC && !to.onGate())
      return this.keepIfSuspended(buffer, at, end);
    let from = at;
    let step = 0;
    for (; step < firstName; from++) {
      if (from === end) return this.keep(buffer, at, end);
      step = nameSteps[256 * step + buffer[from]!]!;
      if (step === 0) return this.unknown(buffer, from, end);
    }
    const op = operations[step - firstName]!;
    if (op === 'PING' || op === 'PONG' || op === '+OK')
      return this.parseBare(op, buffer, at, from, end);
    const nameEnd = from;
    while (buffer[from] === SP || buffer[from] === TAB) from++;
    // Blanks may go on for ever: one is enough to keep.
    if (from === end) return this.keep(buffer, at, Math.min(end, nameEnd + 1));
    // CONNECT and INFO may be followed by their argument at once; the others need a blank.
    if (from === nameEnd && op !== 'CONNECT' && op !== 'INFO')
      return this.unknown(buffer, from, end);
    const lf = splitLine(buffer, from, end);
    // A CR is not counted, so that a cut before LF refuses no line that is just short enough.
    if (line.end - from > (op === 'CONNECT' ? to.maxConnectLine : this.maxControlLine)) {
      to.onControlLineExceeded(buffer, from, lf < 0 ? end : line.end, op === 'CONNECT');
      return stop;
    }
    if (lf < 0) return this.keepLine(op, buffer, from, end);
    if (op === 'PUB' || op === 'HPUB' || op === 'HMSG')
      return this.parseMessage(op, at, from, lf, end);
    if (op === 'SUB' && to.admitsRate?.(0) === false) return this.keep(buffer, at, end);
    if (to.traceIn && op !== 'INFO' && op !== '-ERR') to.onTrace(op, buffer, from, line.end);
    if (op === 'SUB') to.onSub(buffer, from, line.end);
    else if (op === 'UNSUB') to.onUnsub(buffer, from, line.end);
    else if (op === 'CONNECT') to.onConnect(buffer, from, line.end);
    else if (op === 'INFO') to.onInfo(buffer, from, line.end);
    else to.onPeerError(buffer.latin1Slice(from, line.end));
    return lf + 1;
  }

  /** Keeps an unfinished line, with one blank behind its name. */
  private keepLine(name: Operation, buffer: Buffer, from: number, end: number): number {
    const kept = Buffer.allocUnsafe(name.length + 1 + end - from);
    kept.write(name, 0, 'latin1');
    kept[name.length] = SP;
    buffer.copy(kept, name.length + 1, from, end);
    this.rest = kept;
    return needMore;
  }

  /** PING, PONG and +OK end at LF; what stands between is ignored and not kept. */
  private parseBare(op: Operation, buffer: Buffer, at: number, from: number, end: number): number {
    let lf = from;
    while (lf < end && buffer[lf] !== LF) lf++;
    if (lf >= end) return this.keep(buffer, at, from);
    const to = this.to;
    if (to.traceIn && op !== '+OK') to.onTrace(op, buffer, 0, -1);
    if (op === 'PING') to.onPing();
    else if (op === 'PONG') to.onPong();
    return lf + 1;
  }

  // ---- messages ----

  /** The message that begins at `at`. Its arguments stand between `from` and `lf`, and have been split. */
  private parseMessage(op: Operation, at: number, from: number, lf: number, end: number): number {
    const to = this.to;
    const { buffer } = msg;
    const isNewLine = op !== 'HMSG' && !this.lineDone;
    if (to.traceIn && isNewLine) to.onTrace(op, buffer, from, line.end);
    if (op === 'HMSG') ignoreArguments(msg);
    else if (op === 'HPUB' && !to.connection.headers)
      return this.malformed('', 'message headers not supported', from);
    else {
      const problem = readMessageArguments(msg, op === 'HPUB');
      if (problem !== null)
        return this.malformed(op === 'PUB' ? 'processPub' : 'processHeaderPub', problem, from);
    }
    const crAt = lf + 1 + msg.size;
    msg.payloadStart = lf + 1;
    msg.end = crAt + 2;
    msg.arrivedEnd = end;
    if (isNewLine && !to.onMessageLine(msg)) return this.keepIfSuspended(buffer, at, end);
    // A wrong end fails even before the message is complete, as in the state machine.
    if (crAt < end && buffer[crAt] !== CR) return this.unknown(buffer, crAt, end);
    this.lineDone = crAt + 2 > end;
    if (this.lineDone) return this.keepMessage(buffer, at, end);
    if (buffer[crAt + 1] !== LF) return this.unknown(buffer, crAt + 1, end);
    to.onMessage(msg);
    return crAt + 2;
  }

  private keepMessage(buffer: Buffer, at: number, end: number): number {
    const total = msg.end - at;
    if (total <= bigMessage) return this.keep(buffer, at, end);
    this.big = takeMemory(total + parseSlack);
    this.bigSize = total;
    this.bigFilled = buffer.copy(this.big, 0, at, end);
    return needMore;
  }

  /** Adds chunk bytes to the big message; parses it when complete. Returns where the chunk goes on. */
  private fillBig(buffer: Buffer, start: number, end: number): number {
    const big = this.big!;
    const take = Math.min(this.bigSize - this.bigFilled, end - start);
    buffer.copy(big, this.bigFilled, start, start + take);
    this.bigFilled += take;
    const last = this.bigSize - 2;
    const wrongEnd = this.bigFilled > last && big[last] !== CR;
    if (this.bigFilled < this.bigSize && !wrongEnd) return end;
    this.big = null;
    const view = new DataView(big.buffer, big.byteOffset, big.length);
    this.run(big, view, -1, 0, this.bigFilled);
    giveBackMemory(big);
    return this.to.connection.doomed ? end : start + take;
  }

  // ---- the ends ----

  private unknown(buffer: Buffer, at: number, end: number): number {
    this.to.onUnknownOperation(buffer, at, end);
    return stop;
  }

  private malformed(operation: string, reason: string, from: number): number {
    this.to.onMalformed(operation, reason, msg.buffer, from, line.end);
    return stop;
  }

  private keepIfSuspended(buffer: Buffer, at: number, end: number): number {
    return this.to.suspended ? this.keep(buffer, at, end) : stop;
  }

  /** A rate limit suspends the same bytes again and again, so a copy that is being parsed is not copied once more. */
  private keep(buffer: Buffer, at: number, end: number): number {
    const rest = buffer.subarray(at, end);
    const staysInCopy = this.to.suspended && buffer === this.copy;
    this.rest = staysInCopy ? rest : Buffer.from(rest);
    if (staysInCopy) this.restWithSlack = buffer.subarray(at);
    return needMore;
  }
}
