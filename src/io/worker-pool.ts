/** The I/O workers of one server. They listen and dial in its place. */
import type {
  Accepted,
  Dialled,
  DialTarget,
  ListenAddress,
  ServerListener,
  ServerNetwork,
  WorkerLoad,
} from '../connection/server-network.ts';
import type { TlsOptions } from '../options/types.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { Congestion } from '../platform/threads/congestion.ts';
import { type WorkerSizes, workerSizes } from './sizes.ts';
import { TlsBlocks } from './tls-blocks.ts';
import { type Acceptor, type StartThread, WorkerLink } from './worker-link.ts';
import { WorkerListener } from './worker-listener.ts';
import { WorkerWatch } from './worker-watch.ts';

export interface WorkerPoolParts {
  /** The network of the main thread. */
  readonly network: Pick<ServerNetwork, 'readBuffer' | 'ocspOf' | 'listenForSockets'>;
  readonly platform: Pick<Platform, 'scheduler' | 'random' | 'timers'>;
  readonly logger: Logger;
  readonly count: number;
  readonly startThread: StartThread;
  readonly sizes: WorkerSizes | undefined;
}

export class WorkerPool {
  private readonly network: WorkerPoolParts['network'];
  private readonly blocks: TlsBlocks;
  private readonly links: readonly WorkerLink[];
  private readonly acceptors = new Map<number, Acceptor>();
  private readonly watch: WorkerWatch;
  private lastListener = 0;

  constructor({ network, platform, logger, count, startThread, sizes }: WorkerPoolParts) {
    this.network = network;
    this.blocks = new TlsBlocks((tls) => network.ocspOf?.(tls), platform.random);
    const parts = {
      area: network.readBuffer,
      scheduler: platform.scheduler,
      blocks: this.blocks,
      acceptors: this.acceptors,
      startThread,
      sizes: sizes ?? workerSizes,
      // Without workers, writing delays further reading. If input continued here, receivers would wrongly look slow.
      congestion: new Congestion(),
    };
    this.links = Array.from({ length: count }, () => new WorkerLink(parts));
    this.watch = new WorkerWatch(this.links, platform.timers, logger);
  }

  async listen(
    where: ListenAddress,
    tls: TlsOptions | undefined,
    onAccept: (accepted: Accepted) => void,
  ): Promise<ServerListener> {
    const id = ++this.lastListener;
    const { links, blocks, acceptors } = this;
    const { listenForSockets } = this.network;
    const onClosed = (): void => void acceptors.delete(id);
    const listener = new WorkerListener(
      { id, links, blocks, listenForSockets, onClosed },
      where.host,
    );
    acceptors.set(id, { onAccept, onTrouble: (reason) => where.onTrouble?.(reason) });
    try {
      await listener.open(where, tls);
      return listener;
    } catch (error) {
      listener.close();
      throw error;
    }
  }

  dial(target: DialTarget): Promise<Dialled> {
    const { links } = this;
    return links
      .reduce((best, one) => (one.connections < best.connections ? one : best))
      .dial(target);
  }

  loads(): WorkerLoad[] {
    return this.links.map(({ thread, connections }) => ({ busyMs: thread.busyMs(), connections }));
  }

  get error(): string | undefined {
    return this.watch.error;
  }

  /** Lets the workers send what was written, and ends them. It does not wait for a worker that is stuck. */
  async close(): Promise<void> {
    const flushed = Promise.all(this.links.map(({ calls }) => calls.call('flush')));
    await Promise.race([flushed, new Promise<void>((resolve) => (this.watch.onStuck = resolve))]);
    this.watch.stop();
    for (const { thread } of this.links) thread.stop();
  }
}
