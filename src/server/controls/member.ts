/** One server of a test, through all its runs. */

import { TestDirectory } from '../../platform/files/test-directory.ts';
import type { ServerLogger } from '../embed/create-server-options.ts';
import { NatsServer } from '../embed/nats-server.ts';
import type { Server } from '../server.ts';
import { wrongArgument } from './arguments.ts';
import { type RunParts, ServerRun } from './server-run.ts';
import type { TestServerOptions } from './test-api.ts';

type SharedParts = Pick<RunParts, 'offset' | 'traffic' | 'dialRule'>;

export class Member {
  readonly log: string[] = [];
  /** These two are of the latest run. */
  embedded!: NatsServer;
  run!: ServerRun;
  isClosed = false;
  private readonly options: TestServerOptions;
  private readonly shared: SharedParts;
  private ports: RunParts['ports'];
  private readonly directory = new TestDirectory();
  private isUp = false;
  /** Starts and stops run one after the other. */
  private changing: Promise<void> = Promise.resolve();

  constructor(options: TestServerOptions, shared: SharedParts) {
    this.options = options;
    this.shared = shared;
  }

  get server(): Server {
    return this.embedded['program'].server;
  }

  get isRunning(): boolean {
    return this.isUp && !this.server.shuttingDown;
  }

  /** Also the first start. */
  restart(): Promise<void> {
    return this.change(async () => {
      this.isClosed = false;
      await this.stopNow();
      await this.start();
    });
  }

  stop(): Promise<void> {
    return this.change(() => this.stopNow());
  }

  kill(): Promise<void> {
    return this.change(async () => {
      if (!this.isRunning) return this.stopNow();
      if (this.server.network.workerLoads !== undefined)
        throw new Error(
          'kill() cannot end a server that has I/O workers. Set ioWorkers to 0, or use stop()',
        );
      this.isUp = false;
      this.shared.offset.noteFault();
      await this.run.kill();
    });
  }

  /** Stops the server, and removes its store unless the test has named the directory. */
  close(): Promise<void> {
    return this.change(async () => {
      this.isClosed = true;
      await this.stopNow();
      this.directory.remove();
    });
  }

  private change(action: () => Promise<void>): Promise<void> {
    const done = this.changing.then(action);
    this.changing = done.catch(() => {});
    return done;
  }

  private async stopNow(): Promise<void> {
    if (!this.isUp) return;
    this.isUp = false;
    await this.embedded.close();
    this.shared.offset.noteFault();
  }

  private async start(): Promise<void> {
    const { host = '127.0.0.1', port = -1, confineFile = true, ...given } = this.options;
    if (typeof confineFile !== 'boolean')
      throw wrongArgument('confineFile', 'true or false', confineFile);
    const { ports, directory } = this;
    const run = new ServerRun({ ...this.shared, ports, directory, confinesFile: confineFile });
    const options = { ...given, host, port, logger: this.loggerOf(run) };
    this.embedded = await NatsServer.create(options, run);
    this.run = run;
    this.ports = { ...this.embedded.ports, leafNode: this.server.options.leafNode.port };
    this.isUp = true;
  }

  private loggerOf(run: ServerRun): Required<ServerLogger> {
    const level = (name: string) => (text: string) => {
      if (!run.isKilled) this.log.push(`[${name}] ${text}`);
    };
    return {
      notice: level('INF'),
      warn: level('WRN'),
      error: level('ERR'),
      fatal: level('FTL'),
      debug: level('DBG'),
      trace: level('TRC'),
      ...this.options.logger,
    };
  }
}
