/** The server object that `createServer` returns. */

import { EventEmitter } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Connection } from '../../connection/connection.ts';
import { nodeScheduler } from '../../platform/node/node-timers.ts';
import type { ServerControls } from '../controls/server-controls.ts';
import type { ProgramServer } from '../program-server.ts';
import { createProgram } from './create-program.ts';
import type { CreateServerOptions } from './create-server-options.ts';

/** Ports that are listened on. Each is undefined without its listener. */
export interface ServerPorts {
  nats: number | undefined;
  monitoring: number | undefined;
  websocket: number | undefined;
  mqtt: number | undefined;
  httpApi: number | undefined;
}

/** A client, as the server's events describe it. */
export interface ClientFacts {
  /** As INFO, log and monitoring show it (`cid`). */
  id: number;
  /** The name that the client gave itself; empty if it gave none. */
  name: string;
  /** Empty without authentication. */
  user: string;
  /** `pipe`, with port 0, for an in-process connection. */
  ip: string;
  port: number;
}

/**
 * Arguments of the events a server emits. They are emitted behind the work that caused them, so that
 * a listener that throws does not harm the server.
 */
export interface ServerEvents {
  /** A client's first CONNECT was accepted. */
  connect: [client: ClientFacts];
  /** A client left or was closed; `reason` as /connz shows it, e.g. `Client Closed`. */
  disconnect: [client: ClientFacts & { reason: string }];
  reload: [];
  lameDuck: [];
  close: [];
}

const closedText = 'the server is closed';

/** Like `queueMicrotask`, which may be a fake of a test runner. What a listener throws is an uncaught exception, as with any emitter. */
function soon(callback: () => void): void {
  Promise.resolve()
    .then(callback)
    .catch((error: unknown) =>
      nodeScheduler.yieldThen(() => {
        throw error;
      }),
    );
}

function clientFacts(connection: Connection): ClientFacts {
  const { id, userName: user, remoteHost: ip, remotePort: port } = connection;
  return { id, name: connection.options.name, user, ip, port };
}

/** A NATS server in this process. Made by `createServer`. */
export class NatsServer extends EventEmitter<ServerEvents> {
  private readonly program: ProgramServer;
  private starting: Promise<void> | undefined;
  private closed = false;

  private constructor(program: ProgramServer) {
    super();
    this.program = program;
    program.server.observer = {
      onConnect: (connection) => {
        const client = clientFacts(connection);
        soon(() => this.emit('connect', client));
      },
      onDisconnect: (connection, reason) => {
        const client = { ...clientFacts(connection), reason };
        soon(() => this.emit('disconnect', client));
      },
    };
    void program.stopped.then(() => {
      this.closed = true;
      soon(() => this.emit('close'));
    });
  }

  /** @internal Implements `createServer`, and with `controls` the test servers. */
  static async create(given: CreateServerOptions, controls?: ServerControls): Promise<NatsServer> {
    const server = new NatsServer(createProgram(given, controls));
    if (given.autoListen === false) await server.program.open();
    else await server.listen();
    return server;
  }

  /**
   * Opens the listeners; a second call waits for the first. Rejects with ListenError (its `code` is
   * Node's, e.g. EADDRINUSE) or with the problem of a certificate; then nothing stays open.
   */
  listen(): Promise<void> {
    this.starting ??= this.closed ? Promise.reject(new Error(closedText)) : this.start();
    return this.starting;
  }

  private async start(): Promise<void> {
    try {
      await this.program.start();
    } catch (error) {
      await this.program.shutdown();
      throw error;
    }
  }

  /** The URL for clients, e.g. `nats://127.0.0.1:54321`. Empty while nothing listens. */
  get url(): string {
    const { nats } = this.program.listeners();
    return nats === undefined || this.closed ? '' : urlOf(nats.tls ? 'tls' : 'nats', nats);
  }

  /** Where the monitoring pages are, e.g. `http://127.0.0.1:54322`. Empty without monitoring. */
  get monitoringUrl(): string {
    const { monitoring } = this.program.listeners();
    if (monitoring === undefined || this.closed) return '';
    return urlOf(monitoring.tls ? 'https' : 'http', monitoring);
  }

  /** The URL for MQTT clients, e.g. `mqtt://127.0.0.1:54324`. Empty without that listener. */
  get mqttUrl(): string {
    const { mqtt } = this.program.listeners();
    return mqtt === undefined || this.closed ? '' : urlOf(mqtt.tls ? 'mqtts' : 'mqtt', mqtt);
  }

  /** Where the HTTP API is, e.g. `http://127.0.0.1:54325`. Empty without that listener. */
  get httpApiUrl(): string {
    const { httpApi } = this.program.listeners();
    if (httpApi === undefined || this.closed) return '';
    return urlOf(httpApi.tls ? 'https' : 'http', httpApi);
  }

  /** The URL for WebSocket clients, e.g. `ws://127.0.0.1:54323`. Empty without that listener. */
  get websocketUrl(): string {
    const { websocket } = this.program.listeners();
    if (websocket === undefined || this.closed) return '';
    return urlOf(websocket.tls ? 'wss' : 'ws', websocket);
  }

  /** Undefined where nothing listens. */
  get ports(): ServerPorts {
    const open = this.closed ? undefined : this.program.listeners();
    return {
      nats: open?.nats?.port,
      monitoring: open?.monitoring?.port,
      websocket: open?.websocket?.port,
      mqtt: open?.mqtt?.port,
      httpApi: open?.httpApi?.port,
    };
  }

  /** `N…`, as INFO and monitoring show it. */
  get id(): string {
    return this.program.server.identity.serverId;
  }

  get name(): string {
    return this.program.server.serverName;
  }

  /** Open client connections. */
  get connections(): number {
    return this.program.server.clients.size;
  }

  /**
   * A client connection without TCP: a Duplex that speaks the NATS protocol. Works without `listen`.
   */
  connect(): Duplex {
    return this.program.connectInProcess();
  }

  /**
   * Connects the official JavaScript client without TCP:
   *
   *     import { wsconnect } from '@nats-io/nats-core';
   *     const nc = await wsconnect({ servers: 'ws://in-process', wsFactory: server.wsFactory });
   *
   * The client has one kind of transport per process: do not mix this with its `connect` over TCP
   * where connections have to reconnect.
   */
  // biome-ignore lint/suspicious/noExplicitAny: the client declares a DOM type that is not here
  readonly wsFactory = (): Promise<{ socket: any; encrypted: boolean }> =>
    Promise.resolve({ socket: this.program.webSocketInProcess(), encrypted: false });

  /**
   * Reads `configFile` again and applies what can be changed. Rejects, and changes nothing, with
   * ConfigFileError, OptionsError, or with ReloadRefusedError for a change
   * that needs a restart.
   */
  async reload(): Promise<void> {
    if (this.closed) throw new Error(closedText);
    await this.program.reload();
    this.emit('reload');
  }

  /**
   * Asks the clients to leave, closes those that stay one by one over `lameDuckDuration`, then
   * closes. Resolves when closed. Without a listener there is nobody to send elsewhere: it closes.
   */
  async lameDuck(): Promise<void> {
    if (this.program.server.ready && this.ports.nats !== undefined) {
      this.program.lameDuck();
      this.emit('lameDuck');
    } else if (!this.program.isLameDuck) {
      await this.close();
    }
    await this.program.stopped;
  }

  /** Closes connections and listeners; resolves when everything is flushed and closed. */
  async close(): Promise<void> {
    // Wait for a start that is under way, so that nothing opens after the close.
    await this.starting?.catch(() => {});
    await this.program.shutdown();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function urlOf(scheme: string, { host, port }: { host: string; port: number }): string {
  const any = host === '0.0.0.0' || host === '::' || host === '';
  const shown = any ? '127.0.0.1' : host;
  return `${scheme}://${shown.includes(':') ? `[${shown}]` : shown}:${port}`;
}
