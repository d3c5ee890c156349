import type { Options } from '../options/types.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

/** Lines of servers may be longer than those of clients by this factor. */
export const peerLineFactor = 16;

/**
 * Whether another server takes a line with so many bytes of subjects; it closes the connection for a longer one. Those
 * of clients always fit, but not all that the server makes of a stream's configuration or of a header.
 */
export function fitsPeerLine(bytes: number, { maxControlLine }: Options): boolean {
  return bytes <= (peerLineFactor - 1) * maxControlLine;
}

/**
 * What the publish path must know about the server at the other end of a connection. Connections to clients have none.
 * The protocol object of the connection owns it and fills it in during the handshake.
 */
export class Link {
  /** This side is the leaf node, the other one its hub: mostly the one that was dialled. */
  spoke: boolean;
  /** Only this account travels here, and lines do not name it; empty: they do. */
  accountName = '';
  /** The cluster at the other end of a leaf node connection. */
  remoteCluster = '';
  /** Name and id of the server at the other end. */
  remoteName = '';
  remoteId = '';
  /** The other end wants to know from which leaf node's cluster a message comes (`lnoc`). */
  wantsOrigin = false;
  /** Of a route or gateway: no client can send sender headers through the other end. */
  checksSenders = false;
  /** The `max_payload` that the other end has announced. */
  payloadMax = Number.POSITIVE_INFINITY;
  /** It follows traced messages. */
  traces = false;
  /** Of a route: the leaf node's cluster that the message being read comes from. */
  messageOrigin = '';
  /**
   * The message being read is an answer that came back to this cluster from another one: it goes everywhere, as
   * if it had been published here.
   */
  messageReturns = false;
  /** Of a leaf node: what accounts of this server are called at the other end, where requests name them. */
  remoteAccounts: ReadonlyMap<string, string> | null = null;
  /** Of a leaf node: it hears of each message with a reply subject that is sent there. */
  requests: { noteRequest(msg: InboundMsg): void } | null = null;
  /** Of a leaf node connection whose other end follows this server: asks it to pause its clients that publish to a slow stream. */
  brake: ((order: { readonly key: string; readonly subjects: readonly string[] }) => void) | null =
    null;
  /** The last fan-out that reached this link: each message goes over it once. */
  reached = 0;

  constructor(spoke = false) {
    this.spoke = spoke;
  }
}
