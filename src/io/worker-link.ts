/** The main thread's end of one I/O worker: its channel, and the streams that it serves. */
import type { Accepted, Dialled, DialTarget } from '../connection/server-network.ts';
import type { Scheduler } from '../platform/clock.ts';
import type { ReadTarget } from '../platform/read-target.ts';
import { Calls, callFrame } from '../platform/threads/calls.ts';
import { Channel, createChannelMemory } from '../platform/threads/channel.ts';
import type { Congestion } from '../platform/threads/congestion.ts';
import type { PeerVerdict } from '../transport/ocsp/peer-verifier.ts';
import { errorCodec } from './errors.ts';
import {
  type Addresses,
  frames,
  type MainFunctions,
  type StreamEvent,
  type WorkerFunctions,
} from './protocol.ts';
import { idleHandler, RemoteStream, type RemoteStreamParts } from './remote-stream.ts';
import type { WorkerSizes } from './sizes.ts';
import type { WorkerSetup } from './socket-host.ts';
import type { TlsBlocks } from './tls-blocks.ts';

/** A running thread with a SocketHost. */
export interface IoThread {
  /** Makes it call `wake` on its channel. */
  ring(): void;
  /** Moves an accepted socket there. */
  transfer(listener: number, socket: object): void;
  /** How long its event loop has been at work since it started. */
  busyMs(): number;
  stop(): void;
}

/** `onBell` is called when the thread rings. */
export type StartThread = (setup: WorkerSetup, onBell: () => void) => IoThread;

/** The main thread's side of a listener. */
export interface Acceptor {
  onAccept(accepted: Accepted): void;
  onTrouble(reason: string): void;
}

export interface WorkerLinkParts {
  readonly area: ReadTarget;
  readonly scheduler: Scheduler;
  readonly blocks: TlsBlocks;
  readonly acceptors: ReadonlyMap<number, Acceptor>;
  readonly startThread: StartThread;
  readonly sizes: WorkerSizes;
  /** It is on while some worker has not yet taken all that was sent to it. */
  readonly congestion: Congestion;
}

export class WorkerLink implements MainFunctions {
  readonly thread: IoThread;
  readonly channel: Channel;
  readonly calls: Calls<WorkerFunctions>;
  /** How many listeners it has to itself. */
  ownListeners = 0;
  private readonly parts: WorkerLinkParts;
  private readonly streamParts: RemoteStreamParts;
  private readonly streams = new Map<number, RemoteStream>();
  private dialling = 0;

  constructor(parts: WorkerLinkParts) {
    const { area, scheduler, sizes, congestion } = parts;
    const [memory, workerMemory] = createChannelMemory(sizes.channel);
    const channel = new Channel({
      memory,
      scheduler,
      congestion,
      ring: () => this.thread.ring(),
      onFrame: (type, id, bytes, start, end) => {
        if (type === frames.data) this.streams.get(id)?.onData(bytes, start, end);
        else if (type === callFrame) this.calls.onFrame(id, bytes, start, end);
        else this.streams.get(id)?.onCredit(bytes.readInt32LE(start));
      },
    });
    this.parts = parts;
    this.calls = new Calls(channel, this, errorCodec);
    const forget = (id: number): void => void this.streams.delete(id);
    this.streamParts = { channel, calls: this.calls, area, scheduler, sizes, forget };
    this.channel = channel;
    this.thread = parts.startThread({ memory: workerMemory, sizes }, () => channel.wake());
  }

  /** Open connections, and those that it is dialling. */
  get connections(): number {
    return this.streams.size + this.dialling;
  }

  async dial(target: DialTarget): Promise<Dialled> {
    const { calls } = this;
    this.dialling++;
    const id = await calls.call('dial', target).finally(() => this.dialling--);
    const stream = this.streams.get(id)!;
    return {
      stream,
      upgrade: async (tls, serverName, timeoutMs) => {
        stream.handler = idleHandler;
        const state = await this.parts.blocks.whileDialling(tls, (block) =>
          calls.call('secureDialled', id, block, serverName, timeoutMs),
        );
        stream.onSecured();
        return { stream, state };
      },
    };
  }

  private acceptedOf(stream: RemoteStream): Accepted {
    const { calls } = this;
    const { id } = stream;
    return {
      stream,
      peek: (timeoutMs) => calls.call('peek', id, timeoutMs),
      readProxyHeader: () => calls.call('readProxyHeader', id),
      async upgrade(timeoutMs, first = false) {
        const state = await calls.call('secureAccepted', id, timeoutMs, first);
        stream.onSecured();
        return { stream, state };
      },
    };
  }

  // ---- called by the worker ----

  opened(id: number, addresses: Addresses, listener: number | undefined): void {
    const stream = new RemoteStream(this.streamParts, id, addresses);
    this.streams.set(id, stream);
    if (listener === undefined) return;
    const acceptor = this.parts.acceptors.get(listener);
    if (acceptor === undefined) stream.destroy();
    else acceptor.onAccept(this.acceptedOf(stream));
  }

  streamEvent(id: number, event: StreamEvent): void {
    this.streams.get(id)?.onEvent(event);
  }

  acceptFailed(listener: number, reason: string): void {
    this.parts.acceptors.get(listener)?.onTrouble(reason);
  }

  staple(ocsp: number): Promise<Buffer> {
    return this.parts.blocks.ocspOf(ocsp).stapler!.staple();
  }

  verifyPeer(ocsp: number, certificates: readonly Uint8Array[]): Promise<PeerVerdict> {
    return this.parts.blocks.ocspOf(ocsp).verifier!.verifyPeer(certificates);
  }
}
