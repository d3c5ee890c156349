/** Reads from a message's header whether it is to be traced, and whether it may be. */

import type { Account } from '../account/account.ts';
import { goQuote } from '../base/go-quote.ts';
import type { Connection } from '../connection/connection.ts';
import { isClosedSubject } from '../subject/find-internal.ts';
import { isValidPublishSubject } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { buildMsg } from './build-msg.ts';
import { isContextSampled } from './latency-sampling.ts';
import { withHeader } from './message-header.ts';
import { MessageTrace, traceDestHeader, traceDisabled, traceHopHeader } from './message-trace.ts';

/** `skip`: the message goes nowhere. `msg` is the message to go on with. */
export interface TraceStart {
  readonly skip: boolean;
  readonly trace: MessageTrace | null;
  readonly msg: InboundMsg;
  /** The publisher may not publish there: the error to send is about this subject. */
  readonly denied?: string;
}

/** Letters as big-endian numbers, and what turns four of them into lower case. */
const [trac, epar, eDe] = ['trac', 'epar', 'e-de'].map((text) => Buffer.from(text).readInt32BE());
const lowerCase = 0x2020_2020;

/** Hot: whether a line of the header may be `Nats-Trace-Dest` or `traceparent`. This spares most messages the rest. */
export function mayBeTraced({ buffer, view, payloadStart, headerSize }: InboundMsg): boolean {
  for (let at = payloadStart, end = payloadStart + headerSize - 13; at < end; at++) {
    if (buffer[at] !== 0x0a) continue;
    const name = (view.getInt32(at + 1) | lowerCase) === trac ? at + 1 : at + 1 + 'Nats-'.length;
    const rest = view.getInt32(name + 4) | lowerCase;
    if ((view.getInt32(name) | lowerCase) === trac && (rest === epar || rest === eDe)) return true;
  }
  return false;
}

function headerText({ buffer, payloadStart, headerSize }: InboundMsg, end: number): string {
  return buffer.latin1Slice(payloadStart, Math.min(payloadStart + headerSize, end));
}

interface TraceHeaders {
  readonly header: Map<string, string[]>;
  /** Only a sampled `traceparent` asks. */
  readonly external: boolean;
}

/** Undefined when nothing asks for a trace, or an earlier server has turned it off. */
export function readTraceHeaders(block: string): TraceHeaders | undefined {
  const start = 'NATS/1.0\r\n';
  if (!block.startsWith(start)) return undefined;
  const header = new Map<string, string[]>();
  let asked = false;
  let sampled = false;
  for (let at = start.length; at < block.length;) {
    const colon = block.indexOf(':', at);
    const end = colon < 0 ? -1 : block.indexOf('\r\n', colon + 1);
    if (end < 0) break;
    const key = block.slice(at, colon);
    const value = block.slice(colon + 1, end).replace(/^[ \t]+|[ \t]+$/g, '');
    at = end + 2;
    if (key === '' || value === '') continue;
    if (!sampled && key.toLowerCase() === 'traceparent') sampled = isContextSampled(value);
    else if (!asked && key === traceDestHeader) {
      if (value === traceDisabled) return undefined;
      asked = true;
    }
    const known = header.get(key);
    if (known === undefined) header.set(key, [value]);
    else known.push(value);
  }
  return asked || sampled ? { header, external: !asked } : undefined;
}

/**
 * The trace of a message that is refused for its control line, from what has arrived of its header;
 * null when that asks for none.
 */
export function traceRefused(
  connection: Connection,
  msg: InboundMsg,
  error: string,
): MessageTrace | null {
  if (msg.headerSize <= 0) return null;
  const { trace } = startTrace({ connection, account: connection.account }, msg, msg.arrivedEnd);
  trace?.refuse(error);
  return trace;
}

/** Who a message comes from, and the account that it is in. */
export interface TraceSource {
  readonly connection: Connection;
  readonly account: Account;
}

/** Decides about tracing a message; `end` is where its bytes end. */
export function startTrace(source: TraceSource, msg: InboundMsg, end = msg.end): TraceStart {
  const { connection, account } = source;
  const found = readTraceHeaders(headerText(msg, end));
  if (found === undefined) return { skip: false, trace: null, msg };
  const { header, external } = found;
  const value = (name: string): string => header.get(name)?.[0] ?? '';
  const only = !external && ['1', 'true', 'on'].includes(value('Nats-Trace-Only').toLowerCase());
  let dest = external ? '' : value(traceDestHeader);
  if (!external && dest === '') return { skip: only, trace: null, msg };
  const originAccount = value('Nats-Trace-Origin-Account');
  if (originAccount !== '') {
    connection.logError(
      `Message tracing disabled because of header "Nats-Trace-Origin-Account" with value=${goQuote(Buffer.from(originAccount, 'latin1'))}`,
    );
    // Other servers see the same header, and do the same.
    const asIs = only || connection.link !== null;
    return { skip: only, trace: null, msg: asIs ? msg : untraced(msg) };
  }
  if (external) {
    const { traceDest = '', traceSampling = 0 } = account.spec ?? {};
    if (traceDest === '') return { skip: false, trace: null, msg };
    // The first server decides for all.
    if (connection.link === null && !isSampled(connection, traceSampling)) {
      return { skip: false, trace: null, msg: untraced(msg) };
    }
    dest = traceDest;
  }
  if (!isValidPublishSubject(dest)) {
    const shown = goQuote(Buffer.from(dest, 'latin1'));
    connection.logError(`Destination ${shown} is not valid, won't be able to trace events`);
    return { skip: only, trace: null, msg };
  }
  if (!mayPublishTrace(source, dest)) return { skip: true, trace: null, msg, denied: dest };
  const origin = { connection, account, dest, header, msg, only, hop: hopOf(connection, header) };
  return { skip: false, trace: new MessageTrace(origin), msg };
}

/** By which way it came; a client has no say in that. */
function hopOf({ link }: Connection, header: ReadonlyMap<string, string[]>): string {
  return link === null ? '' : (header.get(traceHopHeader)?.[0] ?? '');
}

/** Any other number than 1 to 99 is all of them. */
function isSampled(connection: Connection, percent: number): boolean {
  if (percent <= 0 || percent >= 100) return true;
  return connection.host.random.below(100) <= percent;
}

/** The destination is published to in the client's name: it needs the client's permission. */
function mayPublishTrace({ connection, account }: TraceSource, dest: string): boolean {
  if (dest.startsWith('_GR_.') || dest.startsWith('$GR.')) return false;
  const { host, permissions } = connection;
  const isReserved = dest.startsWith('$NRG.') || isClosedSubject(dest);
  if (isReserved && account !== host.systemAccount) return false;
  return permissions === undefined || permissions.canPublish(dest);
}

/** The message with tracing turned off for whoever gets it next. */
function untraced(msg: InboundMsg): InboundMsg {
  const header = withHeader(msg.header(), traceDestHeader, traceDisabled);
  return buildMsg(msg.subject(), msg.reply(), msg.payload(), header);
}
