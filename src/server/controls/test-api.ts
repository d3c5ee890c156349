/** The types of `tnatsd/testing`. docs/TESTING.md describes them. */
import type { CreateServerOptions } from '../embed/create-server-options.ts';
import type { NatsServer } from '../embed/nats-server.ts';

/** Milliseconds, or a text such as `'31s'`, `'1h30m'` or `'7d'`. */
export type Duration = number | string;

export interface WaitOptions {
  /** Real time after which the wait fails: 4 seconds by default, and 20 seconds where an election may be needed. */
  timeout?: Duration;
}

export interface AccountOption {
  /** By default, all accounts except the system account. */
  account?: string;
}

export interface TestServerOptions extends CreateServerOptions {
  /** By default, the store, ports, peers and other outside places that `configFile` names are not used. With false they are. */
  confineFile?: boolean;
}

export interface RecordOptions extends AccountOption {
  /** Whose messages: those of `clients` by default. The `server` publishes advisories, responses and republished messages. */
  from?: 'clients' | 'server' | 'all';
}

export interface LossOptions extends AccountOption, WaitOptions {
  /** How many are lost: 1 by default. With `Infinity`, all of them until `stop()`. */
  count?: number;
}

/** The wall clock of JetStream. All servers of a cluster share it. */
export interface TestClock {
  now(): Date;
  /** Jumps ahead once. Resolves when what has become due is done, and the clients have received it. */
  advance(by: Duration, options?: WaitOptions): Promise<void>;
}

export interface RecordedMessage {
  readonly account: string;
  readonly subject: string;
  /** Empty if the message has none. */
  readonly reply: string;
  /** All values of each header, by its name as it was sent. */
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly data: Uint8Array;
  string(): string;
  json<T = unknown>(): T;
}

export interface Recorder {
  /** What was recorded so far. Throws if there was more than a recorder keeps. */
  readonly messages: readonly RecordedMessage[];
  /** Resolves with the first `count` messages. */
  waitFor(count: number, options?: WaitOptions): Promise<RecordedMessage[]>;
  stop(): void;
}

export interface Loss {
  /** How many were lost so far. */
  readonly count: number;
  /** Resolves when all are lost. Its time limit begins when it is first read. */
  readonly done: Promise<void>;
  stop(): void;
}

/** A client has to match all that is given. */
export interface ClientFilter {
  /** The name that the client has given itself. */
  name?: string;
  user?: string;
  account?: string;
}

/** What a test server and a test cluster have in common. On a member of a cluster, all but `disconnect` concern the whole cluster. */
export interface TestControls {
  readonly clock: TestClock;
  /** Resolves when a message on this subject would reach the subscription of a client, from every server. */
  subscribed(subject: string, options?: AccountOption & WaitOptions): Promise<void>;
  /** Keeps what clients publish from now on. It is not a subscription, so requests still find no responders. */
  record(subject: string, options?: RecordOptions): Recorder;
  /** Resolves when a worker's pull request is waiting at the consumer. */
  pulling(stream: string, consumer: string, options?: AccountOption & WaitOptions): Promise<void>;
  /** Resolves when the consumer has nothing left to deliver, and waits for no acknowledgement. */
  drained(stream: string, consumer: string, options?: AccountOption & WaitOptions): Promise<void>;
  /** The server does not hear the next acknowledgements for this consumer. */
  loseAcks(stream: string, consumer: string, options?: LossOptions): Loss;
  /** The next requests on this subject are handled, but their replies do not arrive. */
  loseReplies(subject: string, options?: LossOptions): Loss;
  /** Cuts the connections of clients without a warning, and returns their number. Throws if the filter matches none. */
  disconnect(filter?: ClientFilter): number;
}

/** What a test gets. All URLs stay the same after a restart. */
export interface TestServer extends TestControls, AsyncDisposable {
  readonly server: NatsServer;
  readonly name: string;
  /** `nats://127.0.0.1:<port>` */
  readonly url: string;
  readonly port: number;
  /** With the option `mqtt`: `mqtt://127.0.0.1:<port>` */
  readonly mqttUrl?: string;
  /** With the option `httpApi`: `http://127.0.0.1:<port>` */
  readonly httpApiUrl?: string;
  /** With the option `websocket`: `ws://127.0.0.1:<port>` */
  readonly websocketUrl?: string;
  /** With the option `http`: `http://127.0.0.1:<port>` */
  readonly monitoringUrl?: string;
  /** Log lines so far, `[INF] text`. */
  readonly log: readonly string[];
  readonly close: () => Promise<void>;
  /** Shuts the server down cleanly and keeps its store, until `restart`. */
  readonly stop: () => Promise<void>;
  /** Ends the server as `kill -9` would, and keeps its store, until `restart`. */
  readonly kill: () => Promise<void>;
  /** Stops the server if it runs, and starts it again on the same ports. */
  readonly restart: () => Promise<void>;
}

/** Those of `createServer`, for each server. With `jetstream.storeDir` each gets a folder below it. */
export interface TestClusterOptions
  extends Omit<TestServerOptions, 'port' | 'serverName' | 'autoListen'> {
  /** How many: at least 2, by default 3. */
  servers?: number;
}

export interface TestCluster extends TestControls, AsyncDisposable {
  /** Their names are n1, n2, … */
  readonly servers: readonly TestServer[];
  /** Of all servers. */
  readonly urls: string[];
  /**
   * Resolves when the running servers that are not isolated reach each other, and JetStream has its leaders and what is declared.
   * Rejects after a minute.
   */
  readonly ready: () => Promise<void>;
  readonly close: () => Promise<void>;
  /** The leader of a consumer, of a stream, or without a name the meta leader. Waits for an election, and ignores isolated servers. */
  leaderOf(
    stream?: string,
    consumer?: string,
    options?: AccountOption & WaitOptions,
  ): Promise<TestServer>;
  /** Makes that leader hand over, and resolves with the new one. */
  stepDown(
    stream?: string,
    consumer?: string,
    options?: AccountOption & WaitOptions,
  ): Promise<TestServer>;
  /** Cuts the routes of a server until `heal`. Its clients stay connected. With `silent`, the routes stay open and carry nothing. */
  isolate(server: TestServer | string, options?: { silent?: boolean }): void;
  /** Ends all isolation, and waits as `ready` does. */
  heal(): Promise<void>;
}
