/** Accepts the connections of `http_api` and secures them. Loaded by servers that have that option. */

import { joinHostPort } from '../../base/go-url.ts';
import { isProgramFault } from '../../base/program-fault.ts';
import type { ClientContext } from '../../client/client.ts';
import type { TlsState } from '../../connection/connection.ts';
import { matchesPinnedCert } from '../../connection/pinned-certs.ts';
import type { Accepted, ServerListener, ServerNetwork } from '../../connection/server-network.ts';
import { HttpApi } from '../../http/http-api.ts';
import { HttpError } from '../../http/http-error.ts';
import type { HttpHost, Peer } from '../../http/http-host.ts';
import type { HttpApiNumbers } from '../../monitor/http-api-metrics.ts';
import type { Scheduler } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import { guardStream, passFault } from '../../platform/stream-fault.ts';
import { ApiServer } from '../../transport/http/api/api-server.ts';
import { copyTlsState } from '../../transport/tls/tls-state.ts';
import { guardStranger } from './guard-stranger.ts';
import { listenError } from './listen-error.ts';
import type { SecuredListeners } from './secured-listeners.ts';

export interface HttpApiListenerHost extends HttpHost {
  readonly listeners: SecuredListeners;
  readonly network: ServerNetwork;
  readonly scheduler: Scheduler;
}

/** This many connections beyond `max_connections` may wait to be refused. */
const refusedMax = 256;

export class HttpApiListener {
  listener: ServerListener | undefined;
  private readonly server: HttpApiListenerHost;
  private readonly api: HttpApi;
  private readonly http: ApiServer<Peer>;
  /** Connections beyond the limit. Their request is read, because a web page needs a refusal that suits it. */
  private readonly refused: ApiServer<Peer>;
  /** Connections in their TLS handshake, the oldest first. */
  private readonly handshakes = new Set<Stream>();

  constructor(server: HttpApiListenerHost, context: ClientContext) {
    this.server = server;
    this.api = new HttpApi(server, context);
    const parts = {
      clock: server.clock,
      timers: server.timers,
      readPlace: server.network.readBuffer,
      writeDeadlineMs: () => Math.max(0, Number(server.options.writeDeadlineNs) / 1e6),
    };
    const isFull = new HttpError(503, 'the server has too many connections');
    this.http = new ApiServer({ ...parts, serve: (exchange) => this.api.serve(exchange) });
    this.refused = new ApiServer({ ...parts, serve: (one) => this.api.serve(one, isFull) });
    this.refused.drain();
  }

  /** Opens the port, and sets it in the options. */
  async start(): Promise<void> {
    const { options, listeners, logger } = this.server;
    const { httpApi } = options;
    try {
      this.listener = await listeners.listen(
        { host: httpApi.host, port: httpApi.port === -1 ? 0 : httpApi.port },
        options,
        (now) => now.httpApi.tls,
        (accepted) => this.accept(accepted),
      );
      httpApi.port = this.listener.port;
    } catch (error) {
      throw listenError('httpApi', options, error);
    }
    const scheme = httpApi.tls === undefined ? 'http' : 'https';
    const address = joinHostPort(httpApi.host, httpApi.port);
    logger.notice(`Listening for HTTP API requests on ${scheme}://${address}`);
  }

  private accept(accepted: Accepted): void {
    const { stream } = accepted;
    const { tls } = this.server.options.httpApi;
    if (this.http.isDraining) stream.destroy();
    else if (!this.makeRoom()) this.refuse(stream, tls !== undefined);
    else if (tls === undefined) this.adopt(stream, undefined);
    else {
      this.secure(accepted, tls.timeoutSeconds * 1000).catch((error: Error) =>
        this.onHandshakeError(stream, error),
      );
    }
  }

  /** False if the limit is reached and every connection is serving a request. */
  private makeRoom(): boolean {
    const { http, handshakes } = this;
    if (http.size + handshakes.size < this.server.options.httpApi.maxConnections) return true;
    if (http.dropOldest()) return true;
    const [oldest] = handshakes;
    if (oldest === undefined) return false;
    http.droppedCount++;
    handshakes.delete(oldest);
    oldest.destroy();
    return true;
  }

  private refuse(stream: Stream, expectsTls: boolean): void {
    const line = 'http_api: max_connections is reached';
    if (this.server.mayLog(line)) this.server.logger.warn(line);
    this.http.droppedCount++;
    const { refused } = this;
    if (expectsTls || (refused.size >= refusedMax && !refused.dropOldest())) stream.destroy();
    else this.adopt(stream, undefined, refused);
  }

  private async secure(accepted: Accepted, timeoutMs: number): Promise<void> {
    this.handshakes.add(accepted.stream);
    const { stream, state } = await accepted
      .upgrade(timeoutMs)
      .finally(() => this.handshakes.delete(accepted.stream));
    guardStranger(this.server.faults, stream);
    if (this.http.isDraining || !this.isWelcome(state)) stream.destroy();
    else guardStream(stream, () => this.adopt(stream, copyTlsState(state)));
  }

  private onHandshakeError(stream: Stream, error: Error): void {
    stream.destroy();
    if (isProgramFault(error)) passFault(stream, error);
    else if (!this.http.isDraining && this.server.mayLog('http_api: TLS handshake error')) {
      const from = joinHostPort(stream.remoteAddress, stream.remotePort);
      this.server.logger.error(`http_api: TLS handshake error from ${from}: ${error.message}`);
    }
  }

  /** Whether a connection with this TLS state meets the present options. */
  private isWelcome(tls: TlsState | undefined): boolean {
    const { options, logger } = this.server;
    const wanted = options.httpApi.tls;
    if (wanted === undefined) return true;
    if (tls === undefined || (wanted.verify && tls.peerCertificates.length === 0)) return false;
    const logDebug = (text: string): void => logger.debug(`http_api: ${text}`);
    return matchesPinnedCert({ tls, logDebug }, wanted.pinnedCerts);
  }

  private adopt(stream: Stream, tls: TlsState | undefined, http = this.http): void {
    const { remoteAddress, remotePort, localAddress, localPort } = stream;
    const peer = { remoteAddress, remotePort, localAddress, localPort, tls };
    guardStranger(this.server.faults, stream, http.adopt(stream, peer));
  }

  /** The options have changed. */
  reload(): void {
    this.http.closeWhere(({ tls }) => !this.isWelcome(tls));
    this.api.closeForbiddenOrigins();
  }

  numbers(): HttpApiNumbers {
    const responses = new Map(this.http.responses);
    for (const [status, count] of this.refused.responses)
      responses.set(status, (responses.get(status) ?? 0) + count);
    return {
      connections: this.http.size + this.handshakes.size,
      logins: this.api.logins.size,
      eventStreams: this.api.eventStreams.size,
      droppedConnections: this.http.droppedCount,
      responses,
    };
  }

  /** From now on its health route fails. */
  enterLameDuck(): void {
    this.api.isLeaving = true;
  }

  get isBusy(): boolean {
    return this.api.isBusy;
  }

  /** Lets the requests that are running finish, and accepts no others. */
  drain(): void {
    for (const stream of this.handshakes) stream.destroy();
    this.refused.closeWhere(() => true);
    this.http.drain();
    this.api.logins.drain();
  }

  /** Call it when the client connections are closed. Their requests get one turn to send an error. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.server.scheduler.yieldThen(resolve));
    this.http.closeWhere(() => true);
  }
}
