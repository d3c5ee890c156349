/**
 * `sender_header`: the server writes into a message who has published it, and removes such headers from everything that it cannot
 * vouch for. Clients differ in how they split and trim header lines, so every line that any of them might take for one of ours goes.
 */
import { PermissionSet } from '../auth/permissions.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { buildMsg } from './build-msg.ts';

const firstLine = 'NATS/1.0';
const emptyBlock = `${firstLine}\r\n\r\n`;
const dollar = 0x24;
/** A quick test that saves the exact check for most headers. */
const mayNameSender = /sender-|nmqtt-user/i;
/** It needs no colon in its line: the Java client looks for one in the following lines, and trims the name. */
const senderName = /sender-(?:account|user)(?![!-9;-~])/gi;
const statusLine = /^NATS\/1\.0(?: [ -~]*)?\r\n$/;
/** For the first line. The Python client reads headers from the eleventh byte on, wherever that line ends. */
const mentionsSender = /sender-(?:account|user)|nmqtt-user/i;
const foldedLine = /(?:^|\r\n)(?!\r\n)[^!-~]/;
/** Characters that no client takes for the end of a line. */
const inLine = /[\t -~\xa0-\xff]/;

export class SenderHeaders {
  /** A wildcard at the start does not cover `$` subjects, because the protocols of JetStream and of the servers use those. */
  private readonly ordinary: PermissionSet | undefined;
  private readonly named: PermissionSet | undefined;

  /** Without subjects it only removes. */
  constructor(subjects: readonly string[]) {
    this.ordinary = matcherOf(subjects);
    this.named = matcherOf(subjects.filter((subject) => subject.startsWith('$')));
  }

  /** The header lines for what `from` publishes to this subject, each with its CRLF. Empty if the subject is not covered. */
  linesFor(from: Connection, subject: Buffer, start: number, end: number): string {
    const matcher = subject[start] === dollar ? this.named : this.ordinary;
    if (matcher?.canPublishBytes(subject, start, end) !== true) return '';
    const name = from.user === undefined || from.user.isNameClaimed ? '' : from.user.name;
    const [account, user] = [from.account.name, name].map(percentEncoded);
    return `Sender-Account: ${account}\r\nSender-User: ${user}\r\n`;
  }

  /** The message as it may be delivered. */
  check(from: Connection, msg: InboundMsg): InboundMsg {
    const { link } = from;
    // A hub that this server has dialled has not logged in here, so nobody can be named for its messages.
    if (link !== null && (from.kind !== connectionKinds.leaf || from.user === undefined)) {
      return link.checksSenders ? msg : withSender(msg, '', true);
    }
    const lines = this.linesFor(from, msg.buffer, msg.subjectStart, msg.subjectEnd);
    return withSender(msg, lines, link !== null);
  }
}

function matcherOf(allow: readonly string[]): PermissionSet | undefined {
  if (allow.length === 0) return undefined;
  const publish = { allow, deny: undefined };
  return new PermissionSet({ publish, subscribe: undefined, response: undefined });
}

/** Encodes `%`, spaces, and every byte of UTF-8 that is not printable ASCII. */
function percentEncoded(text: string): string {
  return text.replace(/[^!-$&-~]+/g, (run) =>
    Buffer.from(run).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
}

/** `entry` is a header line with the folded lines that continue it. */
function namesSender(entry: string): boolean {
  for (const { index } of entry.matchAll(senderName)) if (beginsLine(entry, index)) return true;
  // An MQTT 5 subscriber gets this header as a user property, whose name is percent-encoded in the value.
  if (!/nmqtt-user/i.test(entry)) return false;
  const decode = (_: string, hex: string): string => String.fromCharCode(Number.parseInt(hex, 16));
  return /sender-(?:account|user)/i.test(entry.replace(/%([0-9a-f]{2})/gi, decode));
}

/** Nothing visible stands between a line break and `index`. */
function beginsLine(text: string, index: number): boolean {
  for (let at = index - 1; at >= 0; at--) {
    if (/[!-~]/.test(text[at]!)) return false;
    if (!inLine.test(text[at]!)) return true;
  }
  return true;
}

/** Header lines, each with its CRLF, without those that name a sender. Folded lines go with the line that they continue. */
export function withoutSenderLines(lines: string): string {
  if (!foldedLine.test(lines) && !mayNameSender.test(lines)) return lines;
  const entries = lines.split(/(?<=\r\n)(?=[!-~]|\r\n)/);
  // It would continue the server's own last line.
  if (/^(?!\r\n)[^!-~]/.test(lines)) entries.shift();
  return entries
    .filter((entry) => !namesSender(entry))
    .map(withoutLooseLines)
    .join('');
}

/** A stream removes some `Nats-` headers by their first line. The folded lines would then continue the server's own line. */
function withoutLooseLines(entry: string): string {
  const end = entry.indexOf('\r\n');
  return entry.startsWith('Nats-') && end >= 0 ? entry.slice(0, end + 2) : entry;
}

/** The message with `lines` as its first headers, and no other sender. It is the same object if nothing changes. With `keepsSize`, a delivery of a consumer does not shrink. */
export function withSender(msg: InboundMsg, lines: string, keepsSize = false): InboundMsg {
  if (lines === '' && msg.headerSize <= 0) return msg;
  const text = msg.header()?.latin1Slice() ?? emptyBlock;
  const whole = blockWith(text, lines);
  if (whole === text) return msg;
  const block = keepsSize && msg.reply().includes('$JS.ACK.') ? padded(whole, text.length) : whole;
  return withHeaderBlock(msg, block === emptyBlock ? undefined : Buffer.from(block, 'latin1'));
}

/** The header block `text` with `lines` as its first headers, and no other sender. */
export function blockWith(text: string, lines: string): string {
  if (lines === '' && !mayNameSender.test(text)) return text;
  const restAt = text.includes('\r\n') ? text.indexOf('\r\n') + 2 : text.length;
  const given = text.slice(0, restAt);
  const first = statusLine.test(given) && !mentionsSender.test(given) ? given : `${firstLine}\r\n`;
  const rest = withoutSenderLines(text.slice(restAt));
  return first + lines + rest + (`\r\n${rest}`.endsWith('\r\n\r\n') ? '' : endOf(rest));
}

/** A consumer has charged its delivery to the `max_bytes` of a pull. A client that counted fewer bytes would wait for ever. */
export function padded(block: string, length: number): string {
  const missing = length - block.length - 'Removed:\r\n'.length;
  return missing < 0 ? block : `${block.slice(0, -2)}Removed:${'-'.repeat(missing)}\r\n\r\n`;
}

/** How many bytes of a stored header the server may have added. */
export function senderBytesOf(header: Buffer): number {
  const start = header.latin1Slice(0, Math.min(header.length, 4096));
  const lines = /(?<=\r\n)Sender-Account: .*\r\nSender-User: .*\r\n/.exec(start)?.[0];
  return lines === undefined ? 0 : `${firstLine}\r\n${lines}\r\n`.length;
}

/** The line ends that a header block needs in order to end in an empty line. */
const endOf = (rest: string): string =>
  rest === '' || rest.endsWith('\r\n') ? '\r\n' : '\r\n\r\n';

/** Keeps where the message is to go, and the queue groups that another server chose for it. */
function withHeaderBlock(msg: InboundMsg, header: Buffer | undefined): InboundMsg {
  const to = msg.toEnd > msg.toStart ? msg.destination() : '';
  const queues = msg.buffer.latin1Slice(msg.queuesStart, msg.queuesEnd);
  const copy = buildMsg(msg.subject(), msg.wholeReply(), msg.payload(), header, to + queues);
  if (queues === '') return copy;
  copy.queuesEnd = copy.toEnd;
  copy.toEnd -= queues.length;
  copy.queuesStart = copy.toEnd;
  return copy;
}
