/** The network of one run of a test server. It knows all that is open, so that a kill can close it. */
import type {
  Accepted,
  Dialled,
  DialTarget,
  ServerNetwork,
} from '../../connection/server-network.ts';
import type { Stream } from '../../platform/network.ts';

/** Decides what becomes of a connection to another server. `connect` makes the real one. */
export type DialRule = (target: DialTarget, connect: () => Promise<Dialled>) => Promise<Dialled>;

export class ServerSockets {
  /** The system keeps a stream that is open, so a closed one leaves this set by itself. */
  private readonly streams = new Set<WeakRef<Stream>>();
  private readonly collected = new FinalizationRegistry<WeakRef<Stream>>((ref) =>
    this.streams.delete(ref),
  );
  private readonly listeners: { close(): unknown }[] = [];
  private isEnded = false;

  wrap(network: ServerNetwork, dialRule: DialRule): ServerNetwork {
    const listen = network.listen.bind(network);
    const dial = network.dial!.bind(network);
    const openHttp = network.openHttp!.bind(network);
    // The network is changed in place, because the server and the I/O workers set and read other members of it.
    network.listen = async (where, tls, onAccept) =>
      this.keep(await listen(where, tls, (accepted) => onAccept(this.watch(accepted))));
    network.dial = (target) => dialRule(target, async () => this.watch(await dial(target)));
    network.openHttp = async (tls) => this.keep(await openHttp(tls));
    network.listenHttp = async (options) => {
      const { listenHttp } = await import('../../transport/http/http-listener.ts');
      return this.keep(await listenHttp(options));
    };
    return network;
  }

  add(stream: Stream): void {
    const ref = new WeakRef(stream);
    this.streams.add(ref);
    this.collected.register(stream, ref);
    if (this.isEnded) stream.destroy();
  }

  async end(): Promise<void> {
    this.isEnded = true;
    const closing = this.listeners.splice(0).map((listener) => listener.close());
    for (const ref of this.streams) ref.deref()?.destroy();
    await Promise.all(closing);
  }

  private keep<Listener extends { close(): unknown }>(listener: Listener): Listener {
    if (this.isEnded) listener.close();
    else this.listeners.push(listener);
    return listener;
  }

  /** Keeps its stream, and the one that TLS makes of it. */
  private watch<Socket extends Accepted | Dialled>(socket: Socket): Socket {
    const upgrade = socket.upgrade.bind(socket) as (
      ...args: unknown[]
    ) => ReturnType<Dialled['upgrade']>;
    this.add(socket.stream);
    socket.upgrade = async (...args: unknown[]) => {
      const secured = await upgrade(...args);
      this.add(secured.stream);
      return secured;
    };
    return socket;
  }
}
