/** The messages between the main thread and an I/O worker. README.md in this folder explains the design. */
import type { TlsState } from '../connection/connection.ts';
import type { DialTarget } from '../connection/server-network.ts';
import type { TlsOptions } from '../options/types.ts';
import type { Stream } from '../platform/network.ts';
import type { Channel } from '../platform/threads/channel.ts';
import type { LayerSettings, LayerUpdate } from '../transport/movable-layer.ts';
import type { PeerVerdict } from '../transport/ocsp/peer-verifier.ts';
import type { ProxySource } from '../transport/proxy/proxy-protocol.ts';
import type { ErrorValue } from './errors.ts';

/** Frames about one stream, whose number is the frame's id. The first two go both ways, the others to the worker. */
export const frames = {
  data: 2,
  /** This many bytes of `data` were passed on, and as many more may be sent. */
  credit: 3,
  /** Begin to read the socket. */
  start: 4,
  end: 5,
  destroy: 6,
  /** Bytes that were read before a layer moved, and that the layer has not seen. */
  unread: 7,
  /** All `unread` frames were sent. */
  startLayer: 8,
} as const;

const count = Buffer.alloc(4);

export function sendCredit(channel: Channel, id: number, bytes: number): void {
  count.writeInt32LE(bytes);
  channel.send(frames.credit, id, count);
}

export type Addresses = Pick<Stream, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

/** A tls block. OCSP stays in the main thread: the worker asks for it under the number `ocsp.id`. */
export interface TlsBlock {
  readonly options: TlsOptions;
  readonly ocsp: { readonly id: number; readonly staples: boolean; readonly verifies: boolean };
  /** The same in all workers, so that a client can resume its session with any of them. */
  readonly ticketKeys?: Buffer;
}

export interface ListenRequest {
  readonly listener: number;
  readonly host: string;
  readonly port: number;
  readonly expectsProxy: boolean;
  /** The main thread accepts the connections and sends their sockets. */
  readonly adopts: boolean;
}

export interface WorkerFunctions {
  listen(request: ListenRequest, tls: TlsBlock | undefined): Promise<Listening>;
  /** Returns the suites and curves that are not available. */
  prepareTls(listener: number, tls: TlsBlock | undefined): Promise<readonly string[]>;
  /** Uses what was prepared last. */
  useTls(listener: number): void;
  closeListener(listener: number): void;
  /** Returns the number of a stream that `opened` has announced. */
  dial(target: DialTarget): Promise<number>;
  peek(id: number, timeoutMs: number): Promise<number | undefined>;
  readProxyHeader(id: number): Promise<{ found: boolean; source: ProxySource | undefined }>;
  secureAccepted(id: number, timeoutMs: number, first: boolean): Promise<TlsState>;
  secureDialled(id: number, tls: TlsBlock, name: string, timeoutMs: number): Promise<TlsState>;
  moveLayer(id: number, settings: LayerSettings): void;
  updateLayer(id: number, update: LayerUpdate): void;
  /** Does nothing. The response shows that the worker and both rings work. */
  ping(): void;
  /** Resolves when everything written so far was passed to the operating system, or after a short time. */
  flush(): Promise<void>;
}

export interface Listening {
  readonly port: number;
  readonly missing: readonly string[];
}

/** Each is handled after the data that came before it. */
export type StreamEvent =
  | { readonly kind: 'closed'; readonly error: ErrorValue | undefined }
  | { readonly kind: 'fault'; readonly error: ErrorValue }
  | { readonly kind: 'layerMoved' }
  | { readonly kind: 'violation'; readonly text: string }
  | { readonly kind: 'messageTooBig' };

export interface MainFunctions {
  /** `listener` is undefined for a stream that was dialled. */
  opened(id: number, addresses: Addresses, listener: number | undefined): void;
  streamEvent(id: number, event: StreamEvent): void;
  acceptFailed(listener: number, reason: string): void;
  staple(ocsp: number): Promise<Buffer>;
  verifyPeer(ocsp: number, certificates: readonly Uint8Array[]): Promise<PeerVerdict>;
}
