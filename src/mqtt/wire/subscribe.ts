/** Reads SUBSCRIBE and UNSUBSCRIBE. What is wrong with the packet is thrown as a Refusal; filters are judged later. */

import { malformed, protocolError, Refusal, reasons } from './codes.ts';
import type { Cursor } from './cursor.ts';
import { decodeProperties } from './properties.ts';

export interface SubscribeOptions {
  readonly qos: number;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** 0: none. */
  readonly subscriptionId: number;
}

const retainHandlings = ['always', 'ifNew', 'never'] as const;

export interface FilterRequest {
  /** The latin1 text of its bytes. */
  readonly text: string;
  readonly options: SubscribeOptions;
  readonly sendRetained: (typeof retainHandlings)[number];
}

export const sharePrefix = '$share/';

/** What follows the packet identifier. */
export function decodeSubscribe(cursor: Cursor, v5: boolean, isBridge: boolean): FilterRequest[] {
  const subscriptionId = v5 ? (decodeProperties(cursor, 'subscribe').subscriptionId ?? 0) : 0;
  return decodeFilters(cursor, (text) => {
    const bits = cursor.byte('QoS');
    if (bits > (v5 ? 0x3f : 2))
      throw malformed(`subscribe QoS value must be 0, 1 or 2, got ${bits}`);
    const qos = bits & 3;
    const isShared = text.startsWith(sharePrefix);
    const noLocal = (bits & 4) !== 0 || (isBridge && !isShared);
    const retainAsPublished = (bits & 8) !== 0 || isBridge;
    const sendRetained = retainHandlings[bits >> 4];
    if (qos === 3 || sendRetained === undefined)
      throw protocolError('QoS and retain handling must be 0, 1 or 2');
    if (noLocal && isShared) throw protocolError('a shared subscription cannot have No Local');
    return { text, options: { qos, noLocal, retainAsPublished, subscriptionId }, sendRetained };
  });
}

export function decodeUnsubscribe(cursor: Cursor, v5: boolean): string[] {
  if (v5) decodeProperties(cursor, 'unsubscribe');
  return decodeFilters(cursor, (text) => text);
}

function decodeFilters<T>(cursor: Cursor, finish: (text: string) => T): T[] {
  if (cursor.isAtEnd) throw protocolError('the packet must contain at least 1 topic filter');
  const filters: T[] = [];
  while (!cursor.isAtEnd) {
    if (filters.length === filtersPerPacketMax) {
      throw new Refusal(
        reasons.quotaExceeded,
        `more than ${filtersPerPacketMax} topic filters in one packet`,
      );
    }
    const text = cursor.string('topic filter');
    if (text === '') throw malformed('topic filter cannot be empty');
    filters.push(finish(text));
  }
  return filters;
}

const filtersPerPacketMax = 16_384;
