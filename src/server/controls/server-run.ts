/** One run of a test server, from its start until it stops or is killed. It stands in for the process that a real server has. */

import type { ServerNetwork } from '../../connection/server-network.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { Options } from '../../options/types.ts';
import type { Clock } from '../../platform/clock.ts';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import type { TestDirectory } from '../../platform/files/test-directory.ts';
import type { Stream } from '../../platform/network.ts';
import { nodeDisk } from '../../platform/node/node-disk.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';
import type { Platform } from '../../platform/platform.ts';
import { createPipe } from '../../platform/sockets/pipe.ts';
import { sleep } from '../../platform/waits.ts';
import type { WorkerLink } from '../../platform/worker.ts';
import type { ServerPorts } from '../embed/nats-server.ts';
import type { ClockOffset } from './clock-offset.ts';
import { confineFile } from './confine-file.ts';
import type { ServerControls } from './server-controls.ts';
import { type DialRule, ServerSockets } from './server-sockets.ts';
import { ServerTimers } from './server-timers.ts';
import { type Traffic, tappedDeliverer } from './traffic.ts';

export interface RunParts {
  readonly offset: ClockOffset;
  readonly traffic: Traffic;
  readonly dialRule: DialRule;
  /** Those of the run before. */
  readonly ports: (ServerPorts & { leafNode: number }) | undefined;
  readonly directory: TestDirectory;
  readonly confinesFile: boolean;
}

export class ServerRun implements ServerControls {
  readonly Deliverer: typeof Deliverer;
  readonly timers = new ServerTimers();
  readonly disk = diskOfProcess(nodeDisk);
  isKilled = false;
  readonly killed: Promise<void>;
  private onKilled: () => void = () => {};
  private readonly parts: RunParts;
  private readonly sockets = new ServerSockets();
  private readonly threads: WorkerLink[] = [];

  constructor(parts: RunParts) {
    this.parts = parts;
    this.Deliverer = tappedDeliverer(parts.traffic);
    this.killed = new Promise((resolve) => (this.onKilled = resolve));
  }

  get isBusy(): boolean {
    return this.timers.isBusy || this.disk.operations.open > 0;
  }

  wrapPlatform(platform: Platform): Platform {
    const { timers, threads } = this;
    const workers: Platform['workers'] = {
      ...platform.workers,
      start(...args) {
        const thread = platform.workers.start(...args);
        threads.push(thread);
        return thread;
      },
    };
    return { ...platform, timers, scheduler: timers.scheduler, disk: this.disk.disk, workers };
  }

  wrapNetwork(network: ServerNetwork): ServerNetwork {
    return this.sockets.wrap(network, this.parts.dialRule);
  }

  /** The pipe has the real scheduler, so that the client still hears of a kill. */
  createPipe(target: ServerNetwork['readBuffer']): readonly [Stream, Stream] {
    const ends = createPipe(nodeScheduler, target);
    this.sockets.add(ends[1]);
    return ends;
  }

  shift(clock: Clock): Clock {
    return this.parts.offset.addTo(clock);
  }

  temporaryStore(): string {
    return this.parts.directory.path;
  }

  confineFile(options: Options): (() => void) | undefined {
    return this.parts.confinesFile ? confineFile(options, this.parts.directory) : undefined;
  }

  keepPorts(options: Options): void {
    const { ports } = this.parts;
    const kept = (port: number, before: number | undefined): number =>
      port === -1 ? (before ?? port) : port;
    options.port = kept(options.port, ports?.nats);
    options.httpPort = kept(options.httpPort, ports?.monitoring);
    options.httpsPort = kept(options.httpsPort, ports?.monitoring);
    for (const name of ['websocket', 'mqtt', 'httpApi', 'leafNode'] as const)
      options[name].port = kept(options[name].port, ports?.[name]);
  }

  /** Nothing of the server runs after this call. Writes that it has started still end, as they would in the kernel. */
  async kill(): Promise<void> {
    this.isKilled = true;
    this.timers.end();
    this.disk.kill();
    for (const thread of this.threads) thread.terminate();
    await this.sockets.end();
    while (this.disk.operations.open > 0) await sleep(nodeTimers, 1);
    await this.disk.closeFiles();
    this.onKilled();
  }
}
