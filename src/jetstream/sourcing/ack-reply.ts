/** The reply subject of a delivery, read whole: who delivered what. See leader/ack-subject.ts for the forms. */

export interface AckReply {
  readonly stream: string;
  readonly consumer: string;
  readonly deliveries: number;
  readonly streamSequence: number;
  readonly consumerSequence: number;
  /** Nanoseconds since 1970, in digits. */
  readonly time: string;
  readonly pending: number;
}

const int64Max = '9223372036854775807';
const digitsMax = int64Max.length;

/** Undefined for what is no such subject. */
export function parseAckReply(reply: string): AckReply | undefined {
  const tokens = reply.split('.');
  if (tokens[0] !== '$JS' || tokens[1] !== 'ACK') return undefined;
  if (tokens.length !== 9 && tokens.length < 11) return undefined;
  const at = tokens.length === 9 ? 2 : 4;
  for (let i = at + 2; i < at + 7; i++) if (!isNumber(tokens[i]!)) return undefined;
  const ack = {
    stream: tokens[at]!,
    consumer: tokens[at + 1]!,
    deliveries: Number(tokens[at + 2]),
    streamSequence: Number(tokens[at + 3]),
    consumerSequence: Number(tokens[at + 4]),
    time: tokens[at + 5]!,
    pending: Number(tokens[at + 6]),
  };
  const isTime = ack.time.length < digitsMax || ack.time <= int64Max;
  return isTime && ack.streamSequence < Number.MAX_SAFE_INTEGER ? ack : undefined;
}

function isNumber(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x30 || code > 0x39) return false;
  }
  return text.length > 0 && text.length <= digitsMax;
}
