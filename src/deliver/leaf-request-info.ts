/**
 * `Nats-Request-Info` names the account of the requester. The server at the other end of a leaf node connection gets
 * the name that the account has there.
 */
import { decodeClientInfo } from '../connection/client-info.ts';
import type { Link } from '../connection/link.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { buildMsg } from './build-msg.ts';
import { headerValue, withHeader } from './message-header.ts';

const infoHeader = 'Nats-Request-Info';

/** The message as it may go over `link`. */
export function forLeafNode(msg: InboundMsg, { remoteAccounts }: Link): InboundMsg {
  if (msg.headerSize <= 0 || !msg.hasReply || !remoteAccounts?.size) return msg;
  const header = msg.header()!;
  const info = decodeClientInfo(headerValue(header, infoHeader));
  const account = info?.acc === undefined ? undefined : remoteAccounts.get(info.acc);
  if (info === undefined || account === undefined || account === info.acc) return msg;
  const renamed = withHeader(header, infoHeader, JSON.stringify({ ...info, acc: account }));
  const to = msg.toEnd > msg.toStart ? msg.destination() : '';
  return buildMsg(msg.subject(), msg.wholeReply(), msg.payload(), renamed, to);
}
