/**
 * Hot: Node's TCP sockets as Streams. Accepted sockets are read straight into the read area
 * (`onread`), which saves Node the allocation of a buffer per read; where a runtime does not offer
 * that, data events are copied into it. Guarded by the bench rows publish only and request.
 */

import { writeSync } from 'node:fs';
import * as net from 'node:net';
import type { Listener, Stream, StreamHandler } from '../platform/network.ts';
import { nodeScheduler } from '../platform/node/node-timers.ts';
import { performance } from '../platform/node/real-time.ts';
import { pacedJobs } from '../platform/paced-jobs.ts';
import { noteWork } from '../platform/stall-watch.ts';
import { guardStream, passFault } from '../platform/stream-fault.ts';
import { type BoundPort, bindPort } from './addresses/bound-port.ts';
import { listenAddress } from './addresses/listen-address.ts';
import { DescriptorWatch } from './descriptor-watch.ts';
import { endSocket } from './linger.ts';
import { readArea } from './read-area.ts';
import { noteRead, ReadSize, timedBytesMin } from './read-turn.ts';

const idle: StreamHandler = { onBytes() {}, onDrain() {}, onClose() {} };
/** The system lowers it to its own limit. Beyond the backlog, connections of a fleet that reconnects are dropped. */
const backlogMax = 65_535;
/** No account can have this name. */
const closingOwner = 'closing sockets';
/** Larger writes gain nothing by going past Node's stream, and often meet a full socket, which throws. */
const directBytesMax = 16 << 10;

interface RawWriter {
  _writableState?: { writelen?: unknown };
  _handle?: { writeQueueSize?: unknown; fd?: unknown } | null;
}

/** A Stream over a Duplex-like Node socket (TCP, TLS). */
export class SocketStream implements Stream {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  handler: StreamHandler = idle;
  onReleased: (() => void) | undefined = undefined;
  onFault: ((error: unknown) => void) | undefined = undefined;
  protected readonly socket: net.Socket;
  private waitingForDrain = false;
  /** Made when it is first needed, because most plain sockets never write through Node's stream. */
  private onWritten: (() => void) | undefined = undefined;
  protected paused = false;
  /** The peer is gone, and what it has sent is read to the end. */
  protected isBroken = false;
  private resting = false;
  private closedError: Error | undefined;
  private ended = false;

  constructor(socket: net.Socket) {
    this.socket = socket;
    this.remoteAddress = stripMappedPrefix(socket.remoteAddress ?? '');
    this.remotePort = socket.remotePort ?? 0;
    this.localAddress = socket.localAddress ?? '';
    this.localPort = socket.localPort ?? 0;
    socket.on('error', (error) => {
      this.closedError = error;
    });
    socket.on('end', () => this.onPeerEnd());
    socket.on('close', () => {
      this.finish();
      guardStream(this, () => this.onReleased?.());
    });
  }

  get pendingBytes(): number {
    return this.socket.writableLength;
  }

  /** A batch of buffers counts as pending until all of it is written; the handle knows more. */
  get unsentBytes(): number {
    const { writableLength } = this.socket;
    const raw = this.socket as unknown as RawWriter;
    const batch = raw._writableState?.writelen;
    const queued = raw._handle?.writeQueueSize;
    if (typeof batch !== 'number' || typeof queued !== 'number') return writableLength;
    return writableLength - batch + Math.min(queued, batch);
  }

  write(buffer: Buffer, start: number, end: number): boolean {
    const socket = this.socket;
    const bytes = start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end);
    socket.write(bytes, (this.onWritten ??= () => this.drainIfEmpty()));
    if (socket.writableLength === 0) return true;
    this.waitingForDrain = true;
    return false;
  }

  private drainIfEmpty(): void {
    const { socket } = this;
    if (!this.waitingForDrain || (socket.writableLength > 0 && !socket.destroyed)) return;
    this.waitingForDrain = false;
    guardStream(this, () => this.handler.onDrain());
  }

  /** Node would close the socket with all that is unread, which may be much while it is paused. */
  protected readRest(error: Error): void {
    this.isBroken = true;
    this.closedError = error;
    this.resume();
  }

  pause(): void {
    if (this.isBroken) return;
    this.paused = true;
    this.socket.pause();
  }

  resume(): void {
    this.paused = false;
    if (!this.resting) this.socket.resume();
  }

  /** Stops reading until the next turn of the loop. */
  rest(): void {
    this.resting = true;
    this.socket.pause();
  }

  wake(): void {
    this.resting = false;
    if (!this.paused) this.socket.resume();
  }

  allowHalfOpen(): void {
    this.socket.allowHalfOpen = true;
  }

  end(): void {
    this.handler = idle;
    endSocket(this.socket);
  }

  destroy(): void {
    this.handler = idle;
    this.socket.destroy();
  }

  /** Called when `count` bytes are in the read area. Returns how long they took, in milliseconds, or 0 for a small read. */
  onRead(count: number): number {
    const beganMs = count < timedBytesMin ? 0 : this.beginLargeRead();
    try {
      this.handler.onBytes(count);
    } catch (error) {
      passFault(this, error);
    }
    const tookMs = beganMs === 0 ? 0 : performance.now() - beganMs;
    noteRead(count, tookMs, this);
    return tookMs;
  }

  private beginLargeRead(): number {
    noteWork(() => `handling data from ${this.remoteAddress}, port ${this.remotePort}`);
    return performance.now();
  }

  /** Copies a data event into the read area, piece by piece. */
  deliver(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; at += readArea.capacity) {
      const count = chunk.copy(
        readArea.target,
        0,
        at,
        Math.min(chunk.length, at + readArea.capacity),
      );
      this.onRead(count);
    }
  }

  /** Closing costs about 0.1 ms, and thousands of peers may leave at once. A half-open socket can wait for its turn. */
  private onPeerEnd(): void {
    if (this.socket.allowHalfOpen) pacedJobs(nodeScheduler).run(closingOwner, () => this.finish());
    else this.finish();
  }

  private finish(): void {
    if (this.ended) return;
    this.ended = true;
    const handler = this.handler;
    guardStream(this, () => handler.onClose(this.closedError));
  }
}

/**
 * A stream over plain TCP. While nothing is queued, it writes small amounts directly to the descriptor, because Node's stream
 * needs a request object, a view and a tick for each write, which is a third of the cost of a small one. Bytes that the kernel
 * does not take go through Node's stream.
 */
export class PlainStream extends SocketStream {
  /** -1 where sockets have none, as on Windows. */
  private readonly fd: number;

  constructor(socket: net.Socket) {
    super(socket);
    const fd = (socket as unknown as RawWriter)._handle?.fd;
    this.fd = typeof fd === 'number' && fd >= 0 ? fd : -1;
  }

  override write(buffer: Buffer, start: number, end: number): boolean {
    if (this.isBroken) return true;
    if (end - start > directBytesMax && !this.paused) return super.write(buffer, start, end);
    const rest = start + this.writeNow(buffer, start, end);
    return (rest === end && end > start) || super.write(buffer, rest, end);
  }

  private writeNow(buffer: Buffer, start: number, end: number): number {
    const { fd, socket } = this;
    // A socket that is not writable may be closed, and its descriptor may have been reused.
    if (fd < 0 || !socket.writable || socket.writableLength > 0) return 0;
    try {
      return writeSync(fd, buffer, start, end - start);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (!this.paused || (code !== 'EPIPE' && code !== 'ECONNRESET')) return 0;
      this.readRest(error as Error);
      return end - start;
    }
  }
}

/** A stream that does not read before `resume`, so that the socket can still be upgraded. */
export class LateStream extends SocketStream {
  private reading = false;

  override resume(): void {
    if (!this.reading) {
      this.reading = true;
      this.socket.on('data', (chunk: Buffer) => this.deliver(chunk));
    }
    super.resume();
  }
}

/** IPv4 peers of a dual-stack listener appear as `::ffff:1.2.3.4`; Go prints them as IPv4. */
function stripMappedPrefix(address: string): string {
  return address.startsWith('::ffff:') ? address.slice(7) : address;
}

interface RawHandle {
  useUserBuffer?: unknown;
}

/** The option `onread` of a socket that reads into the read area. Its stream is made after the socket. */
export function readInto(stream: () => SocketStream | undefined): net.OnReadOpts {
  const size = new ReadSize();
  return {
    buffer: () => size.target,
    callback(count: number): boolean {
      size.note(count, stream()?.onRead(count) ?? 0);
      return true;
    },
  };
}

/** Takes over an accepted, paused socket so that it reads into the read area. */
function readDirectly(accepted: net.Socket): SocketStream | undefined {
  const handle = (accepted as unknown as { _handle?: RawHandle | null })._handle;
  if (!handle || typeof handle.useUserBuffer !== 'function') return undefined;
  let stream: SocketStream | undefined;
  const options = {
    handle,
    onread: readInto(() => stream),
    allowHalfOpen: false,
    pauseOnCreate: true,
    readable: true,
    writable: true,
  };
  const socket = new net.Socket(options as unknown as net.SocketConstructorOpts);
  stream = new PlainStream(socket);
  return stream;
}

export interface TcpListenOptions {
  /** Empty host or `0.0.0.0` listens on all interfaces, IPv4 and IPv6, as nats-server does. */
  host: string;
  /** 0 picks a free port. */
  port: number;
  /** A port that is already bound. Host and port then only describe it. */
  bound?: BoundPort | undefined;
  backlog?: number;
  /** Reports why connections are lost. It is not called for each of them. */
  onTrouble?: ((reason: string) => void) | undefined;
}

/** Called for each accepted socket; it is paused until its stream is resumed. */
export type AcceptHandler = (socket: net.Socket) => void;

/** Listens; rejects with Node's error (code EADDRINUSE, EACCES…). */
export async function listenTcp(
  options: TcpListenOptions,
  onAccept: AcceptHandler,
): Promise<Listener> {
  const all = options.host === '' || options.host === '0.0.0.0';
  const { backlog = backlogMax, onTrouble = () => {} } = options;
  // Also for any free port, because that starts sooner: see platform/sockets/bound-handle.ts.
  const bound = options.bound ?? (options.port === 0 ? await bindPort(options.host, 0) : undefined);
  const known = all || bound !== undefined;
  const host = known ? '::' : (await listenAddress(options.host)).address;
  return new Promise((resolve, reject) => {
    const watch = new DescriptorWatch(() => onTrouble('too many open files'));
    const server = net.createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
      watch.onAccept(socket);
      onAccept(socket);
    });
    const close = (): void => {
      watch.close();
      server.close();
    };
    const listen: net.ListenOptions = { port: options.port, backlog, host };
    server.once('listening', () => {
      // Accept errors are not fatal: the socket is lost, the listener stays.
      server.removeAllListeners('error').on('error', ({ message }) => onTrouble(message));
      const address = server.address() as net.AddressInfo;
      resolve({ host: options.host, port: address.port, close });
    });
    server.on('error', (error: NodeJS.ErrnoException) => {
      // Machines without IPv6 refuse `::`.
      const noIpv6 = error.code === 'EAFNOSUPPORT' || error.code === 'EADDRNOTAVAIL';
      if (!noIpv6 || listen.host !== '::' || !all) {
        reject(error);
        return;
      }
      listen.host = '0.0.0.0';
      server.listen(listen);
    });
    if (bound === undefined) server.listen(listen);
    else bound.listen(server, backlog);
  });
}

/** The fast stream of an accepted socket, or one on data events. Call `resume` to start reading. */
export function acceptStream(socket: net.Socket): SocketStream {
  return readDirectly(socket) ?? new LateStream(socket);
}
