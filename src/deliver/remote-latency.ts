/**
 * Latency of services whose requester is on another server. That server measures the time from request to reply. Only
 * the responder's server knows how long the service itself took, and reports it on `$SYS.LATENCY.M2.<hash>`. Reply
 * subjects of measured requests contain the hash: `_R_.<account>.<request>.<hash>.T`.
 */

import { countOf, isObject, isText, objectOf, parseObject } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import { timeText } from '../base/go-time.ts';
import { RecentMap } from '../base/recent-map.ts';
import { zeroTimeText } from '../base/rfc3339.ts';
import type { ClientInfo } from '../connection/client-info.ts';
import { checkedClientInfo, clientInfoOf } from '../connection/client-info.ts';
import type { Connection } from '../connection/connection.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { leadsBack, wayLength } from './reply-way.ts';

/** Services answer within their threshold, which is two minutes unless configured. */
const keptMs = 300_000;
/** Open requests of one responder; beyond that the oldest are not measured. */
const openMax = 65_536;
const [letterT, dot] = [0x54, 0x2e];

export function isMeasured({ buffer, replyStart, replyEnd }: InboundMsg): boolean {
  if (replyEnd - replyStart < 5 || buffer[replyEnd - 1] !== letterT) return false;
  return buffer[replyEnd - 2] === dot;
}

/** `to` got a request of another server. */
export function noteRequest(to: Connection, msg: InboundMsg, nowMs: number): void {
  to.measured ??= new RecentMap(keptMs, openMax);
  to.measured.set(msg.reply(), nowMs, nowMs);
}

/** The half that this server knows. */
export interface ServiceHalf {
  readonly account: string;
  /** The reply subject. */
  readonly request: string;
  readonly serviceNs: number;
  readonly responder: ClientInfo | undefined;
}

/** Undefined when `reply` answers no measured request: nothing is to be told. */
export function halfOf(
  responder: Connection,
  reply: string,
  nowMs: number,
): { subject: string; payload: Buffer } | undefined {
  const sinceMs = responder.measured?.get(reply, nowMs);
  if (sinceMs === undefined) return undefined;
  responder.measured!.delete(reply);
  const info = clientInfoOf(responder, true);
  const tookNs = (nowMs - sinceMs) * 1e6;
  const service = Math.max(0, Math.round(tookNs - responder.rttMs * 1e6));
  const m2 = {
    type: '',
    id: '',
    timestamp: zeroTimeText,
    status: 200,
    responder: info,
    start: timeText(sinceMs),
    service,
    system: 0,
    total: service + Math.round(responder.rttMs * 1e6),
  };
  const payload = goJson({ account: responder.account.name, req_id: reply, m2 });
  const hash = reply.split('.').at(-2);
  return { subject: `$SYS.LATENCY.M2.${hash}`, payload: Buffer.from(payload, 'utf8') };
}

/** Undefined for what makes no sense. */
export function decodeHalf(payload: Buffer): ServiceHalf | undefined {
  const { account, req_id: request, m2 } = parseObject(payload.toString('utf8')) ?? {};
  const { service, responder } = objectOf(m2);
  if (!isText(account) || !isText(request) || typeof service !== 'number') return undefined;
  return {
    account,
    request: withoutWay(request),
    serviceNs: countOf(service),
    responder: isObject(responder) ? checkedClientInfo(responder) : undefined,
  };
}

function withoutWay(reply: string): string {
  const bytes = Buffer.from(reply, 'latin1');
  return leadsBack(bytes, 0, bytes.length) ? reply.slice(wayLength) : reply;
}
