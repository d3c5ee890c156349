/**
 * Clients over WebSocket: accepts connections on a port of their own, secures them where the
 * `websocket {}` block says so, lets each ask for the upgrade, and hands the ones that were upgraded
 * to the client listener as streams of NATS protocol. Follows nats-server's websocket.go.
 *
 * Until the upgrade a connection is nobody's client: it costs a timer and the bytes of one request
 * head, and there is a limit to how many of them there are at once; beyond it the oldest must go.
 */

import { joinHostPort } from '../../base/go-url.ts';
import { isProgramFault } from '../../base/program-fault.ts';
import type { TlsState } from '../../connection/connection.ts';
import { matchesPinnedCert } from '../../connection/pinned-certs.ts';
import type { Accepted, ServerListener } from '../../connection/server-network.ts';
import { advertiseError } from '../../options/read/readers.ts';
import type { Clock, Scheduler, Timers } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import { guardStream, passFault } from '../../platform/stream-fault.ts';
import { isLoopback, withoutPort } from '../../transport/http/web-pages.ts';
import { WebSocketHandshake } from '../../transport/websocket/handshake.ts';
import { plainHttpRefusal } from '../../transport/websocket/http-refusal.ts';
import { acceptUpgraded, type UpgradedHost } from './accept-upgraded.ts';
import { guardStranger } from './guard-stranger.ts';
import { listenError } from './listen-error.ts';
import type { SecuredListeners } from './secured-listeners.ts';

export interface WebSocketListenerHost extends UpgradedHost {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly listeners: SecuredListeners;
  readonly shuttingDown: boolean;
  readonly lameDuck: boolean;
}

/** Where `handshake_timeout` is not set nats-server waits for ever. */
export const handshakeTimeoutDefaultMs = 10_000;
const tlsHandshakeByte = 0x16;
/** First letters of HTTP methods: what Go takes for HTTP where TLS is expected. */
const httpFirstBytes = new Set([...'GHPO'].map((letter) => letter.charCodeAt(0)));

interface Pending {
  destroy(): void;
}

export class WebSocketListener {
  /** Connections that are not upgraded yet. */
  handshakesMax = 2048;
  private readonly host: WebSocketListenerHost;
  private readonly scheduler: Scheduler;
  private listener: ServerListener | undefined;
  private readonly pending = new Set<Pending>();

  constructor(host: WebSocketListenerHost, scheduler: Scheduler) {
    this.host = host;
    this.scheduler = scheduler;
  }

  /** Opens the port; rejects with nats-server's text when it cannot. Sets the port in the options. */
  async start(): Promise<void> {
    const { host } = this;
    const { websocket } = host.options;
    const port = websocket.port === -1 ? 0 : websocket.port;
    try {
      this.listener = await host.listeners.listen(
        { host: websocket.host, port },
        host.options,
        (options) => options.websocket.tls,
        (accepted) => this.accept(accepted),
      );
    } catch (error) {
      throw listenError('websocket', host.options, error);
    }
    websocket.port = this.listener.port;
    const scheme = websocket.tls === undefined ? 'ws' : 'wss';
    // Not joined: nats-server puts no brackets around an IPv6 address here.
    host.logger.notice(
      `Listening for websocket clients on ${scheme}://${websocket.host}:${websocket.port}`,
    );
    if (websocket.tls === undefined) {
      host.logger.warn('Websocket not configured with TLS. DO NOT USE IN PRODUCTION!');
    }
    const failure = advertiseError(websocket.advertise);
    if (failure !== undefined) throw new Error(`Unable to get websocket connect URLs: ${failure}`);
  }

  /** Undefined before start. */
  get port(): number | undefined {
    return this.listener?.port;
  }

  /** Ends what is not upgraded yet. The listener itself is closed with the others. */
  close(): void {
    for (const one of [...this.pending]) one.destroy();
  }

  private accept(accepted: Accepted): void {
    const { host } = this;
    if (host.shuttingDown || host.lameDuck) {
      accepted.stream.destroy();
      return;
    }
    if (host.options.websocket.tls === undefined) {
      this.shake(accepted.stream, undefined);
      return;
    }
    const waiting: Pending = { destroy: () => accepted.stream.destroy() };
    this.remember(waiting);
    this.secure(accepted)
      .catch((error: Error) => {
        accepted.stream.destroy();
        if (isProgramFault(error)) passFault(accepted.stream, error);
        if (host.shuttingDown || isProgramFault(error)) return;
        const { remoteAddress, remotePort } = accepted.stream;
        const from = joinHostPort(remoteAddress, remotePort);
        host.logger.error(`websocket: TLS handshake error from ${from}: ${error.message}`);
      })
      .finally(() => this.pending.delete(waiting));
  }

  private remember(one: Pending): void {
    if (this.pending.size >= this.handshakesMax) {
      const [oldest] = this.pending;
      if (oldest !== undefined) {
        this.pending.delete(oldest);
        oldest.destroy();
      }
    }
    this.pending.add(one);
  }

  private async secure(accepted: Accepted): Promise<void> {
    const timeoutMs = this.timeoutMs();
    const first = await accepted.peek(timeoutMs);
    if (first !== undefined && first !== tlsHandshakeByte && httpFirstBytes.has(first)) {
      const response = Buffer.from(plainHttpRefusal, 'latin1');
      accepted.stream.write(response, 0, response.length);
      accepted.stream.end();
      throw new Error('client sent an HTTP request to an HTTPS server');
    }
    if (first === undefined) throw new Error('EOF');
    const { stream, state } = await accepted.upgrade(timeoutMs);
    const { shuttingDown, lameDuck, options, logger } = this.host;
    if (shuttingDown || lameDuck) {
      stream.destroy();
      return;
    }
    const seen = { tls: state, logDebug: (text: string) => logger.debug(`websocket: ${text}`) };
    if (!matchesPinnedCert(seen, options.websocket.tls?.pinnedCerts)) {
      stream.destroy();
      throw new Error('certificate not pinned');
    }
    guardStranger(this.host.faults, stream);
    guardStream(stream, () => this.shake(stream, state));
  }

  private timeoutMs(): number {
    const ms = Number(this.host.options.websocket.handshakeTimeoutNs) / 1e6;
    return ms > 0 ? ms : handshakeTimeoutDefaultMs;
  }

  /** Waits for the request to upgrade. */
  private shake(stream: Stream, tls: TlsState | undefined): void {
    const { clock, timers, logger, network, options } = this.host;
    const { websocket } = options;
    const from = joinHostPort(stream.remoteAddress, stream.remotePort);
    const ownHosts = [...options.dashboardHosts, withoutPort(websocket.advertise.toLowerCase())];
    const isLocal = isLoopback(stream.remoteAddress);
    const handshake = new WebSocketHandshake(
      {
        stream,
        area: network.readBuffer,
        clock,
        timers,
        rules: { ...websocket, ownHosts, isLocal, mqtt: this.host.mqtt !== undefined },
        secure: tls !== undefined,
        timeoutMs: this.timeoutMs(),
      },
      {
        onUpgraded: (upgraded) => {
          this.pending.delete(handshake);
          acceptUpgraded(this.host, this.scheduler, stream, upgraded, tls);
        },
        onRefused: (reason, advice) => {
          logger.error(`${from} - websocket handshake error: ${reason}`);
          if (advice !== undefined) logger.warn(advice);
        },
        onEnded: () => this.pending.delete(handshake),
      },
    );
    guardStranger(this.host.faults, stream, () => handshake.destroy());
    this.remember(handshake);
    stream.resume();
  }
}
