/** Hot: the key of a message, by which it is ordered. Budget: one short string per message. */
import { headerValue } from '../../../deliver/message-header.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import { tokenAt } from '../../../subject/tokens.ts';
import type { KeySource } from '../../config/feature-keys.ts';

/** latin1 of its bytes. Empty: the message lacks the header, or one of the tokens. */
export function keyOf(msg: StoredMsg, source: KeySource): string {
  if (source.kind === 'subject') return msg.subject();
  if (source.kind === 'header') {
    const header = msg.header();
    return (header && headerValue(header, source.name)) ?? '';
  }
  const subject = msg.subject();
  const tokens = source.positions.map((position) => tokenAt(subject, position));
  return tokens.includes('') ? '' : tokens.join('.');
}

/** 53 bits that stand for a key of any length. Keys with the same hash only wait for each other. */
export function hashKey(key: string, seed: number): number {
  let low = seed;
  let high = ~seed;
  for (let at = 0; at < key.length; at++) {
    const byte = key.charCodeAt(at);
    low = Math.imul(low ^ byte, 0x9e37_79b1);
    low ^= low >>> 15;
    high = Math.imul(high + byte, 0x85eb_ca6b);
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}
