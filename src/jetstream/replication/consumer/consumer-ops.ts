/**
 * Hot: the entries of a consumer's Raft log, as nats-server writes them. Budget: one small buffer for an op that is
 * encoded, none for one that is read. The first byte names the op.
 *
 * | Op | Behind it |
 * | --- | --- |
 * | delivered | uvarints: consumer sequence, stream sequence, deliveries; varint: nanoseconds since 1970; perhaps the text of a `+TERM`, which only tnatsd reads |
 * | acked | uvarints: consumer sequence, stream sequence; perhaps 1: it covers no earlier message. So does one without a consumer sequence |
 * | skip | 64 bits: the next stream sequence |
 * | waits, waitsNoMore | the reply subject of a pull request |
 * | reset | 64 bits: the next stream sequence; perhaps a reply subject, which only its proposer answers. In its place tnatsd may write `_tnatsd.resets.<count>` |
 */
import { writeUvarint } from '../../../codec/uvarint.ts';

export const consumerOps = {
  delivered: 7,
  acked: 8,
  skip: 10,
  waits: 12,
  waitsNoMore: 13,
  reset: 18,
} as const;

const scratch = Buffer.alloc(40);
const nanosMax = 9.2e18;
/** Deliveries of one turn have the same time. */
const lastTime = { ms: 0, bytes: Buffer.alloc(10), size: 1 };

function writeSequences(op: number, delivery: number, sequence: number): number {
  scratch[0] = op;
  return writeUvarint(scratch, writeUvarint(scratch, 1, delivery), sequence);
}

function written(size: number): Buffer {
  const op = Buffer.allocUnsafe(size);
  for (let i = 0; i < size; i++) op[i] = scratch[i]!;
  return op;
}

export function encodeDelivered(
  delivery: number,
  sequence: number,
  deliveries: number,
  timeMs: number,
): Buffer {
  if (timeMs !== lastTime.ms) {
    const nanos = Math.min(nanosMax, Math.max(0, Math.round(timeMs * 1e6)));
    lastTime.ms = timeMs;
    lastTime.size = writeUvarint(lastTime.bytes, 0, 2 * nanos);
  }
  let at = writeSequences(consumerOps.delivered, delivery, sequence);
  at = writeUvarint(scratch, at, deliveries);
  for (let i = 0; i < lastTime.size; i++) scratch[at++] = lastTime.bytes[i]!;
  return written(at);
}

export function encodeAcked(delivery: number, sequence: number): Buffer {
  const size = writeSequences(consumerOps.acked, delivery, sequence);
  scratch[size] = 1;
  return written(delivery === 0 ? size + 1 : size);
}

export function encodePosition(op: 'skip' | 'reset', next: number): Buffer {
  scratch[0] = consumerOps[op];
  return written(scratch.writeBigUInt64LE(BigInt(next), 1));
}

export function encodeReset(next: number, resets: number): Buffer {
  const op = encodePosition('reset', next);
  return resets === 0 ? op : Buffer.concat([op, Buffer.from(`_tnatsd.resets.${resets}`)]);
}

/** Undefined: the op has no count. */
export function resetsOf({ reply }: ConsumerOp): number | undefined {
  const digits = /^_tnatsd\.resets\.(\d{1,15})$/.exec(reply)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export function encodeRequest(op: 'waits' | 'waitsNoMore', reply: string): Buffer {
  return Buffer.from(String.fromCharCode(consumerOps[op]) + reply, 'latin1');
}

/** One of these is reused. Fields that an op does not have keep their values. */
export class ConsumerOp {
  kind = 0;
  delivery = 0;
  sequence = 0;
  deliveries = 0;
  timeMs = 0;
  reply = '';
  termText = '';
  private at = 0;
  private end = 0;

  /** Throws for an op that is cut off or unknown. */
  read(op: Buffer, start = 0, end = op.length): this {
    this.kind = start < end ? op[start]! : -1;
    this.at = start + 1;
    this.end = end;
    switch (this.kind) {
      case consumerOps.delivered:
      case consumerOps.acked:
        this.delivery = safe(this.uvarint(op));
        this.sequence = safe(this.uvarint(op));
        if (this.kind === consumerOps.acked) {
          if (this.at < end && op[this.at] === 1) this.delivery = 0;
          break;
        }
        this.deliveries = safe(this.uvarint(op));
        this.timeMs = (op[this.at]! & 1 ? -1 : 1) * (this.uvarint(op) / 2e6);
        this.termText = this.at < end ? op.utf8Slice(this.at, end) : '';
        break;
      case consumerOps.skip:
      case consumerOps.reset:
        if (end - start < 9) throw this.cutOff();
        this.sequence = Math.max(1, safe(Number(op.readBigUInt64LE(start + 1))));
        if (this.kind === consumerOps.reset) this.reply = op.latin1Slice(start + 9, end);
        break;
      case consumerOps.waits:
      case consumerOps.waitsNoMore:
        this.reply = op.latin1Slice(start + 1, end);
        break;
      default:
        throw new Error(`unknown consumer entry op type: ${this.kind}`);
    }
    return this;
  }

  private uvarint(op: Buffer): number {
    const end = Math.min(this.end, this.at + 10);
    for (let value = 0, unit = 1; this.at < end; unit *= 128) {
      const byte = op[this.at++]!;
      value += (byte & 0x7f) * unit;
      if (byte < 0x80) return value;
    }
    throw this.cutOff();
  }

  private cutOff(): Error {
    return new Error(`consumer entry of op type ${this.kind} is cut off`);
  }
}

/** nats-server passes on whatever number a client has put into an acknowledgement or a reset. */
function safe(value: number): number {
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}
