/**
 * Hot: the kinds of request that one connection was allowed last, as bytes. Acknowledgements, pulls, gets by sequence, and reads and writes of keys that fit
 * one of them pass without a string being made. Budget: no allocation. What fits none is decided as usual, so a lane may only
 * pass what `decide` would allow; test/rights/shortcuts.test.ts compares both.
 */
import { ackTokenLength, inboxTokenMin } from '../auth/rights.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import type { Located } from './decide.ts';
import type { Policy } from './policy.ts';
import { hasPrefix, type SubjectSet } from './subject-set.ts';

export interface Lane {
  readonly kind: 'ack' | 'pull' | 'get' | 'put' | 'sequence';
  readonly prefix: Buffer;
  /** For a get or a put of a user with rights. */
  readonly subjects: SubjectSet | undefined;
  readonly untilMs: number;
}

/** A consumer takes two lanes, and so does a bucket. */
export const lanesMax = 64;
const dot = 0x2e;
const inboxPrefix = Buffer.from('_INBOX.');
const anyInboxPrefix = Buffer.from('_INBOX');
const sequencePrefix = Buffer.from('{"seq":');
const closingBrace = 0x7d;
const nextVerb = Buffer.from('+NXT');

export class Lanes {
  private readonly policy: Policy;
  private lanes: Lane[] = [];

  constructor(policy: Policy) {
    this.policy = policy;
  }

  /** The request was allowed as it is, and those like it are until `untilMs`. */
  open(subject: string, { row, place }: Located, untilMs: number): void {
    const scope = this.policy.hasRights ? this.policy.scopeOf(place.stream) : undefined;
    const add = (kind: Lane['kind'], text: string, subjects?: SubjectSet): void => {
      const prefix = Buffer.from(text, 'latin1');
      const others = this.lanes.filter((lane) => !lane.prefix.equals(prefix));
      this.lanes = [{ kind, prefix, subjects, untilMs }, ...others.slice(0, lanesMax - 1)];
    };
    if (!subject.endsWith(place.rest)) return;
    const before = subject.slice(0, subject.length - place.rest.length);
    if (row.pattern === 'DIRECT.GET.<stream>.>') add('get', before, scope?.reads);
    else if (row.pattern === 'DIRECT.GET.<stream>') add('sequence', subject);
    else if (row.pattern.startsWith('CONSUMER.MSG.NEXT.')) add('pull', subject);
    else if (row.pattern.startsWith('$JS.ACK.')) {
      const tokens = subject.split('.');
      if (tokens.length <= 11) add('ack', `${tokens.slice(0, -5).join('.')}.`);
    } else if (row.pattern === '$KV.>' || row.pattern === '$O.>') {
      if (before === row.pattern.slice(0, -1))
        add('put', `${before}${place.rest.split('.', 1)[0]}.`, scope?.writes);
    }
  }

  /** The lane that the message passes. The caller has made sure that its headers give no orders to a stream. */
  find(msg: InboundMsg, nowMs: number): Lane | undefined {
    const { buffer, subjectStart, subjectEnd } = msg;
    const { lanes, policy } = this;
    for (let i = 0; i < lanes.length; i++) {
      const lane = lanes[i]!;
      if (!hasPrefix(buffer, subjectStart, subjectEnd, lane.prefix)) continue;
      if (nowMs >= lane.untilMs || policy.barred.matchesBytes(buffer, subjectStart, subjectEnd))
        return undefined;
      if (this.fits(lane, msg)) return this.allowsReply(msg) ? lane : undefined;
    }
    return undefined;
  }

  private fits({ kind, prefix, subjects }: Lane, msg: InboundMsg): boolean {
    const { buffer, subjectStart, subjectEnd } = msg;
    const rest = subjectStart + prefix.length;
    const payloadStart = msg.payloadStart + Math.max(0, msg.headerSize);
    if (kind === 'sequence' || kind === 'pull') {
      const { hidden, limitsWrites } = this.policy;
      const isInbox = hasPrefix(buffer, msg.replyStart, msg.replyEnd, anyInboxPrefix);
      if (rest !== subjectEnd) return false;
      if (kind === 'pull') return isInbox || (!limitsWrites && this.policy.hiddenData.isEmpty);
      return (hidden.isEmpty || (isInbox && hasRandomToken(msg))) && asksForSequence(msg);
    }
    if (kind === 'ack') {
      const asksForNext = hasPrefix(buffer, payloadStart, msg.end, nextVerb);
      return !asksForNext && countPlainTokens(buffer, rest, subjectEnd) === 5;
    }
    if (countPlainTokens(buffer, rest, subjectEnd) === 0) return false;
    if (kind === 'put') return subjects?.matchesBytes(buffer, subjectStart, subjectEnd) !== false;
    if (payloadStart < msg.end - 2 || this.policy.hidden.matchesBytes(buffer, rest, subjectEnd))
      return false;
    return subjects?.matchesBytes(buffer, rest, subjectEnd) !== false;
  }

  /** False if the reply subject needs a closer look. */
  allowsReply(msg: InboundMsg): boolean {
    const { buffer, replyStart, replyEnd } = msg;
    if (replyStart === replyEnd) return true;
    const { barred, hasRights, inboxes, denied } = this.policy;
    const isBarred = barred.matchesBytes(buffer, replyStart, replyEnd);
    if (!hasRights && !isBarred) return true;
    if (inboxes.matchesBytes(buffer, replyStart, replyEnd))
      return !denied.matchesBytes(buffer, replyStart, replyEnd);
    if (isBarred || !hasPrefix(buffer, replyStart, replyEnd, inboxPrefix)) return false;
    if (hasRandomToken(msg)) return true;
    const tokenStart = replyStart + inboxPrefix.length;
    return (
      replyEnd - tokenStart === 2 * ackTokenLength + 1 &&
      buffer[tokenStart + ackTokenLength] === dot &&
      countPlainTokens(buffer, tokenStart, replyEnd) === 2
    );
  }
}

/** Whether the second token of the reply subject is as long as `randomInbox` asks. */
function hasRandomToken({ buffer, replyStart, replyEnd }: InboundMsg): boolean {
  const start = buffer.indexOf(dot, replyStart) + 1;
  const end = start + inboxTokenMin;
  return start > 0 && end <= replyEnd && countPlainTokens(buffer, start, end) === 1;
}

/** Whether the body has the form `{"seq":7}`, as all official clients write it. */
export function asksForSequence({ buffer, payloadStart, headerSize, end }: InboundMsg): boolean {
  const [start, brace] = [payloadStart + Math.max(0, headerSize), end - 3];
  if (!hasPrefix(buffer, start, brace - 1, sequencePrefix)) return false;
  for (let at = start + sequencePrefix.length; at < brace; at++)
    if (buffer[at]! < 0x30 || buffer[at]! > 0x39) return false;
  return buffer[brace] === closingBrace;
}

/** 0 if a token is empty, or there is a character that may be a wildcard or white space. */
function countPlainTokens(buffer: Buffer, start: number, end: number): number {
  let count = 1;
  let previous = dot;
  for (let at = start; at < end; at++) {
    const byte = buffer[at]!;
    if (byte === dot) {
      if (previous === dot) return 0;
      count++;
    } else if (byte === 0x2a || byte === 0x3e || byte <= 0x20) return 0;
    previous = byte;
  }
  return previous === dot ? 0 : count;
}
