/**
 * The work of an I/O worker: it runs an ordinary network, and offers its listeners and streams to the main thread.
 */

import type { TlsState } from '../connection/connection.ts';
import type {
  Accepted,
  Dialled,
  DialTarget,
  PreparedTls,
  ServerListener,
  ServerNetwork,
} from '../connection/server-network.ts';
import type { TlsOptions } from '../options/types.ts';
import type { Scheduler, Timers } from '../platform/clock.ts';
import type { Stream } from '../platform/network.ts';
import { Calls, callFrame } from '../platform/threads/calls.ts';
import { Channel, type ChannelMemory } from '../platform/threads/channel.ts';
import { sleep } from '../platform/waits.ts';
import type { LayerSettings, LayerUpdate } from '../transport/movable-layer.ts';
import type { BlockOcsp } from '../transport/ocsp/ocsp.ts';
import { copyTlsState } from '../transport/tls/tls-state.ts';
import { errorCodec } from './errors.ts';
import { HostedStream, type HostedStreamParts } from './hosted-stream.ts';
import type {
  Listening,
  ListenRequest,
  MainFunctions,
  TlsBlock,
  WorkerFunctions,
} from './protocol.ts';
import type { WorkerSizes } from './sizes.ts';

/** The setup that a worker gets from the main thread when it starts. */
export interface WorkerSetup {
  readonly memory: ChannelMemory;
  readonly sizes: WorkerSizes;
}

export interface SocketHostParts {
  readonly network: ServerNetwork;
  readonly scheduler: Scheduler;
  readonly timers: Timers;
  readonly setup: WorkerSetup;
  readonly ring: () => void;
}

interface Socket {
  readonly hosted: HostedStream;
  readonly accepted?: Accepted;
  readonly dialled?: Dialled;
}

/** How often and how long `flush` waits for peers that read slowly. */
const flushing = { everyMs: 5, times: 40 } as const;
const idMax = 2 ** 31 - 1;

export class SocketHost implements WorkerFunctions {
  readonly channel: Channel;
  private readonly network: ServerNetwork;
  private readonly calls: Calls<MainFunctions>;
  private readonly streamParts: HostedStreamParts;
  private readonly sockets = new Map<number, Socket>();
  private readonly listeners = new Map<number, ServerListener>();
  private readonly prepared = new Map<number, PreparedTls>();
  private readonly ocsp = new WeakMap<TlsOptions, BlockOcsp>();
  private lastId = 0;

  constructor({ network, scheduler, timers, setup, ring }: SocketHostParts) {
    this.network = network;
    network.ocspOf = (tls) => this.ocsp.get(tls);
    this.channel = new Channel({
      memory: setup.memory,
      scheduler,
      ring,
      onFrame: (type, id, bytes, start, end) => {
        if (type === callFrame) this.calls.onFrame(id, bytes, start, end);
        else this.sockets.get(id)?.hosted.onFrame(type, bytes, start, end);
      },
    });
    this.calls = new Calls(this.channel, this, errorCodec);
    this.streamParts = {
      channel: this.channel,
      calls: this.calls,
      area: network.readBuffer,
      scheduler,
      timers,
      sizes: setup.sizes,
      forget: (id) => this.sockets.delete(id),
    };
  }

  // ---- listeners ----

  async listen(request: ListenRequest, tls: TlsBlock | undefined): Promise<Listening> {
    const { listener: id, host, port, expectsProxy, adopts } = request;
    const onTrouble = (reason: string): void => this.calls.notify('acceptFailed', id, reason);
    const where = { host, port, expectsProxy, adopts, onTrouble };
    const listener = await this.network.listen(where, tls && this.optionsOf(tls), (accepted) => {
      const hosted = this.open(accepted.stream, id);
      this.sockets.set(hosted.id, { hosted, accepted });
    });
    this.listeners.set(id, listener);
    return { port: listener.port, missing: listener.missing };
  }

  /** Takes a socket that the main thread has accepted. False: its listener is closed. */
  adopt(listener: number, socket: object): boolean {
    // A reload that happened before the socket was accepted must apply to it.
    this.channel.catchUp();
    const adopter = this.listeners.get(listener);
    adopter?.adopt?.(socket);
    return adopter !== undefined;
  }

  async prepareTls(id: number, tls: TlsBlock | undefined): Promise<readonly string[]> {
    const prepared = await this.listeners.get(id)?.prepareTls(tls && this.optionsOf(tls));
    if (prepared !== undefined) this.prepared.set(id, prepared);
    return prepared?.missing ?? [];
  }

  useTls(id: number): void {
    this.prepared.get(id)?.use();
    this.prepared.delete(id);
  }

  closeListener(id: number): void {
    this.listeners.get(id)?.close();
    this.listeners.delete(id);
    this.prepared.delete(id);
  }

  private optionsOf({ options, ocsp, ticketKeys }: TlsBlock): TlsOptions {
    const { calls } = this;
    const shared = { ...options, ticketKeys };
    const verifier = {
      verifyPeer: (sent: readonly Uint8Array[]) => calls.call('verifyPeer', ocsp.id, sent),
    };
    this.ocsp.set(shared, {
      stapler: ocsp.staples ? { staple: () => calls.call('staple', ocsp.id) } : undefined,
      verifier: ocsp.verifies ? verifier : undefined,
      serverVerifier: ocsp.verifies ? () => verifier : undefined,
    });
    return shared;
  }

  // ---- streams ----

  private open(stream: Stream, listener: number | undefined): HostedStream {
    do this.lastId = (this.lastId % idMax) + 1;
    while (this.sockets.has(this.lastId));
    const { remoteAddress, remotePort, localAddress, localPort } = stream;
    const addresses = { remoteAddress, remotePort, localAddress, localPort };
    this.calls.notify('opened', this.lastId, addresses, listener);
    return new HostedStream(this.streamParts, this.lastId, stream);
  }

  async dial(target: DialTarget): Promise<number> {
    const dialled = await this.network.dial!(target);
    const hosted = this.open(dialled.stream, undefined);
    this.sockets.set(hosted.id, { hosted, dialled });
    return hosted.id;
  }

  /** Throws if the main thread has closed it already. */
  private socketOf(id: number): Socket {
    const socket = this.sockets.get(id);
    if (socket === undefined) throw new Error('EOF');
    return socket;
  }

  async peek(id: number, timeoutMs: number): Promise<number | undefined> {
    return this.sockets.get(id)?.accepted?.peek(timeoutMs);
  }

  async readProxyHeader(id: number): ReturnType<WorkerFunctions['readProxyHeader']> {
    const header = await this.socketOf(id).accepted?.readProxyHeader?.();
    return { found: header?.found ?? false, source: header?.source };
  }

  async secureAccepted(id: number, timeoutMs: number, first: boolean): Promise<TlsState> {
    const { hosted, accepted } = this.socketOf(id);
    const { state } = await hosted.secure(() => accepted!.upgrade(timeoutMs, first));
    return copyTlsState(state);
  }

  async secureDialled(
    id: number,
    tls: TlsBlock,
    name: string,
    timeoutMs: number,
  ): Promise<TlsState> {
    const { hosted, dialled } = this.socketOf(id);
    const options = this.optionsOf(tls);
    const { state } = await hosted.secure(() => dialled!.upgrade(options, name, timeoutMs));
    return copyTlsState(state);
  }

  moveLayer(id: number, settings: LayerSettings): void {
    this.sockets.get(id)?.hosted.moveLayer(settings);
  }

  updateLayer(id: number, update: LayerUpdate): void {
    this.sockets.get(id)?.hosted.updateLayer(update);
  }

  ping(): void {}

  async flush(): Promise<void> {
    const isFlushed = (): boolean => [...this.sockets.values()].every((s) => s.hosted.isFlushed);
    for (let times = 0; times < flushing.times && !isFlushed(); times++) {
      await sleep(this.streamParts.timers, flushing.everyMs);
    }
  }
}
