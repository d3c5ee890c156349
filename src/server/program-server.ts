/**
 * A server with everything the options ask for around it: checks, banner, pid and ports file,
 * monitoring, reload. The program and the embed API both run one of these.
 */

import type { Duplex } from 'node:stream';
import { mapsCertificateTo } from '../auth/auth-options.ts';
import { hasPlaintextPasswords } from '../auth/password.ts';
import { sweepEveryMs, sweepReusedMemory } from '../base/reused-memory.ts';
import { negotiated, type ServerNetwork } from '../connection/server-network.ts';
import { SystemEvents } from '../events/system-events.ts';
import { monitorProblem } from '../monitor/monitor-problem.ts';
import type { MonitorListenOptions, MonitorServer } from '../monitor/start-monitoring.ts';
import * as lateMonitoring from '../monitor/start-monitoring.ts';
import { setBaselineOptions } from '../options/baseline-options.ts';
import { featureFlagDefaults } from '../options/feature-flags.ts';
import { OptionsError } from '../options/option-errors.ts';
import { tlsBlocks } from '../options/read/tls-blocks.ts';
import type { Options, TlsOptions } from '../options/types.ts';
import { optionWarnings } from '../options/validate/option-warnings.ts';
import { validateOptions } from '../options/validate/validate-options.ts';
import {
  type PortsFacts,
  portsFilePath,
  removePortsFile,
  writePidFile,
  writePortsFile,
} from '../platform/files/run-files.ts';
import type { Logger } from '../platform/logger.ts';
import type { Stream } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { createPipe } from '../platform/sockets/pipe.ts';
import { PipeSocket } from '../platform/sockets/pipe-socket.ts';
import { PipeWebSocket, type WebSocketLike } from '../platform/sockets/pipe-web-socket.ts';
import { inPieces, inTurns, type Pieces } from '../platform/work-turns.ts';
import type { HttpsServerSettings } from '../transport/tls/tls-context.ts';
import { logBanner, logFeatureFlags } from './banner.ts';
import type { ServerControls } from './controls/server-controls.ts';
import { ServerEventsHost } from './events-host.ts';
import { LateJetStream } from './jetstream/late-jetstream.ts';
import { bindPorts } from './listeners/bind-ports.ts';
import { warnOfDamagedAuthorities } from './listeners/damaged-authorities.ts';
import * as lateDashboard from './listeners/dashboard-socket.ts';
import { listenErrorOf } from './listeners/listen-error.ts';
import type { LoadedCertificates } from './listeners/loaded-certificates.ts';
import { ServerOcsp } from './listeners/server-ocsp.ts';
import { StartGate } from './listeners/start-gate.ts';
import { hasSystemAccount } from './logins/account-rules.ts';
import { ServerMonitorContext } from './monitor-context.ts';
import * as lateReload from './reload/reload.ts';
import { logReloadFailure } from './reload/reload-failure.ts';
import { reloadTurns } from './reload/reload-turns.ts';
import { Server } from './server.ts';

export interface ProgramServerParts {
  readonly options: Options;
  readonly logger: Logger;
  readonly platform: Platform;
  readonly network: ServerNetwork;
  /** For the pid and ports files. */
  readonly pid: number;
  /** Reads the configuration again for a reload; throws with the text to show. */
  reread(): Options | Pieces<Options>;
  /**
   * Without a `store_dir` it keeps its streams in a new folder that goes when it stops, not in nats-server's, which is the same for all.
   */
  readonly storeIsOurs?: boolean;
  /** Logging options changed in a reload. */
  configureLog(options: Options): void;
  /** Only `tnatsd/testing` and `tnatsd demo --control` pass them. */
  readonly controls?: ServerControls | undefined;
}

const largePayload = 8 * 1024 * 1024;

export class ProgramServer {
  readonly server: Server;
  private readonly parts: ProgramServerParts;
  private readonly warnings: readonly string[];
  private readonly context: ServerMonitorContext;
  private readonly ocsp: ServerOcsp;
  private monitor: MonitorServer | undefined;
  private readonly gate = new StartGate();
  private reloading: Promise<void> = Promise.resolve();
  private prepared: Promise<void> | undefined;
  private opened: Promise<void> | undefined;

  /** Throws when the options contradict each other, or one that protects is not supported. */
  constructor(parts: ProgramServerParts) {
    this.parts = parts;
    setBaselineOptions(parts.options);
    validateOptions(parts.options);
    this.warnings = optionWarnings(parts.options);
    this.server = new Server(parts.options, parts);
    this.ocsp = this.createOcsp();
    this.context = new ServerMonitorContext(this.server, parts.platform, this.ocsp);
  }

  /** Undefined as long as the server has had no tls block. */
  private async certificatesFor(options: Options): Promise<LoadedCertificates | undefined> {
    const { context } = this;
    if (context.loaded || [...tlsBlocks(options)].every(([, tls]) => !tls)) return context.loaded;
    const module = await import('./listeners/loaded-certificates.ts');
    const loaded = new module.LoadedCertificates(this.parts, {
      exclusively: (work) => {
        const done = this.reloading.then(work);
        this.reloading = done.catch(() => {});
        return done;
      },
      prepareTls: async (now) => {
        const ocsp = await this.ocsp.prepare(now);
        const useTls = await this.server.listeners.prepare(now);
        return async () => {
          useTls();
          await this.ocsp.reload(ocsp);
          await this.renewMonitorTls();
        };
      },
    });
    if (this.server.shuttingDown) loaded.stop();
    else this.server.onShutdown(() => loaded.stop());
    return (context.loaded = loaded);
  }

  private createOcsp(): ServerOcsp {
    const { logger, platform, network } = this.parts;
    const { clock, timers, disk } = platform;
    const ocsp = new ServerOcsp({
      logger,
      clock,
      timers,
      disk,
      events: {
        onPeerRejected: (...event) => this.server.events?.onOcspPeerRejected(...event),
        onLinkInvalid: (...event) => this.server.events?.onOcspLinkInvalid(...event),
      },
      onRevoked: () => void this.shutdown(),
    });
    network.ocspOf = (tls) => ocsp.of(tls);
    return ocsp;
  }

  private createEvents(): SystemEvents {
    const host = new ServerEventsHost(this.server, this.context, () => this.requestReload());
    return new SystemEvents(host, this.server.deliverer);
  }

  /** A reload that the system account asks for; nats-server's text where there is nothing to read. */
  private async requestReload(): Promise<void> {
    if (this.server.options.configFile === '')
      throw new Error('can only reload config when a file is provided using -c or --config');
    await this.reload().catch((error: unknown) => {
      // The finding reload_failed sends the operator to the log.
      logReloadFailure(this.parts.logger, error);
      throw error;
    });
  }

  get stopped(): Promise<void> {
    const { controls } = this.parts;
    return controls ? Promise.race([this.server.stopped, controls.killed]) : this.server.stopped;
  }

  get isLameDuck(): boolean {
    return this.server.lameDuck;
  }

  /** The part of `start` that runs before anything is logged. Rejects with the text with which the program exits. */
  prepare(): Promise<void> {
    this.prepared ??= this.ocsp.open(this.parts.options);
    return this.prepared;
  }

  /**
   * Everything that works without a listener: accounts of operators, the system account. `start` does
   * it too; in-process clients need no more.
   */
  open(): Promise<void> {
    this.opened ??= this.openNow();
    return this.opened;
  }

  private async openNow(): Promise<void> {
    const { operatorMode } = this.server;
    this.server.onShutdown(() => operatorMode?.close());
    await operatorMode?.open();
    if (hasSystemAccount(this.parts.options)) this.server.startEvents(this.createEvents());
    const { server } = this;
    const { platform, storeIsOurs = false } = this.parts;
    server.jetstream = new LateJetStream(server, platform, storeIsOurs);
    await server.jetstream.start();
    // JetStream sweeps the pool together with its caches.
    if (this.parts.options.jetstream.enabled) return;
    const sweeping = platform.timers.every(sweepEveryMs, sweepReusedMemory);
    sweeping.unref?.();
    server.onShutdown(() => sweeping.clear());
  }

  /** Rejects with the text of the fatal log line when something cannot be opened. */
  async start(): Promise<void> {
    const { logger, options, platform } = this.parts;
    await this.prepare();
    this.logFirstLines();
    await (await this.certificatesFor(options))?.load(options);
    // Monitoring starts first, so that the recovery of streams can be watched.
    await this.startMonitoring();
    await bindPorts(options, this.server.listeners);
    if (options.pidFile !== '') writePidFile(platform.disk, options.pidFile, this.parts.pid);
    // The first peer that is checked opens the cache, also in a start that fails later.
    this.server.onShutdown(() => this.ocsp.stop());
    await this.open();
    await this.server.start();
    this.gate.open();
    await this.writePorts();
    this.server.onShutdown(() => this.removePorts(this.server.options));
    logger.notice('Server is ready');
    await this.ocsp.start();
  }

  private logFirstLines(): void {
    const { logger, options, platform } = this.parts;
    const { server } = this;
    logBanner(logger, {
      serverName: server.serverName,
      serverId: server.identity.serverId,
      clusterName:
        options.cluster.port === 0 && options.gateway.port === 0 ? '' : server.clusterName,
      jetStreamNode: options.jetstream.enabled ? server.serverHash : '',
      runtime: platform.runtime,
    });
    logFeatureFlags(logger, options.featureFlags, featureFlagDefaults);
    if (hasPlaintextPasswords(withPasswords(options))) {
      logger.warn('Plaintext passwords detected, use nkeys or bcrypt');
    }
    if (options.configFile !== '') {
      logger.notice(`Using configuration file: ${options.configFile} (${options.configDigest})`);
    }
    if (options.maxPayload > largePayload) {
      logger.warn(
        'Maximum payloads over 8.00 MB are generally discouraged and could lead to poor performance',
      );
    }
    if (Object.keys(options.jsAccDefaultDomain).length > 0) {
      logger.warn(
        'The option `default_js_domain` is a temporary backwards compatibility measure and will be removed',
      );
    }
    for (const line of this.warnings) logger.warn(line);
    warnOfDamagedAuthorities(options, platform.disk, logger);
  }

  private async startMonitoring(): Promise<void> {
    const { options } = this.parts;
    const failure = monitorProblem(options);
    if (failure !== undefined) throw new OptionsError(`Can't start monitoring: ${failure}`);
    const secure = options.httpsPort !== 0;
    const port = secure ? options.httpsPort : options.httpPort;
    if (port === 0) return;
    const tls = secure && options.tls ? await this.httpsSettings(options.tls) : undefined;
    const host = options.httpHost === '' ? options.host : options.httpHost;
    const upgrades = options.dashboardLogin
      ? new lateDashboard.DashboardSocket(this.server)
      : undefined;
    try {
      const ocsp = tls && this.monitorOcsp();
      const { opened } = this.gate;
      const listen = this.parts.network.listenHttp;
      this.monitor = await lateMonitoring.startMonitoring(this.context, {
        host,
        port,
        tls,
        ocsp,
        opened,
        upgrades,
        listen,
        onFault: (error) => this.server.faults.containLater(error, 'monitoring'),
      });
    } catch (error) {
      const { message, cause } = error as Error;
      if (cause === undefined) throw error;
      const text = `Can't start monitoring: ${message}`;
      const name = secure ? 'https' : 'http';
      throw listenErrorOf(name, options, text, cause as NodeJS.ErrnoException);
    }
    this.gate.openSoon(this.parts.platform.timers);
    this.server.onShutdown(() => {
      this.gate.open();
      return this.monitor?.close();
    });
  }

  /** If peers are checked by OCSP, nats-server also requires certificates from monitoring clients. */
  private monitorOcsp(): NonNullable<MonitorListenOptions['ocsp']> {
    const { tls } = this.server.options;
    return {
      requestCert: this.ocsp.verifiesUsers && tls?.verify === true,
      of: () => {
        const block = this.server.options.tls;
        return block && this.ocsp.of(block);
      },
    };
  }

  /** Loaded with the first HTTPS listener: a plain server does without. */
  private async httpsSettings(tls: TlsOptions): Promise<HttpsServerSettings> {
    const { buildHttpsServer } = await import('../transport/tls/tls-context.ts');
    return buildHttpsServer(tls, (path) => this.parts.platform.disk.readFileSync(path));
  }

  /** The open listeners, for the ports file and the embed API. */
  listeners(): PortsFacts {
    const { options, clientPort: port } = this.server;
    const monitor = this.monitor?.address;
    const { cluster, httpApi, mqtt, websocket } = options;
    const websocketPort = this.server.websocketListener?.port;
    return {
      nats:
        port === undefined
          ? undefined
          : { host: options.host, port, tls: options.tls !== undefined },
      monitoring: monitor && { ...monitor, tls: options.httpsPort !== 0 },
      cluster:
        cluster.port > 0
          ? { host: cluster.host, port: cluster.port, tls: cluster.tls !== undefined }
          : undefined,
      websocket:
        websocketPort === undefined
          ? undefined
          : { host: websocket.host, port: websocketPort, tls: websocket.tls !== undefined },
      mqtt: this.server.mqtt && { host: mqtt.host, port: mqtt.port, tls: mqtt.tls !== undefined },
      httpApi: this.server.httpApi && {
        host: httpApi.host,
        port: httpApi.port,
        tls: httpApi.tls !== undefined,
      },
    };
  }

  private async writePorts(): Promise<void> {
    const { logger, platform, pid } = this.parts;
    const { options } = this.server;
    if (options.portsFileDir === '') return;
    const path = portsFilePath(options.portsFileDir, pid);
    await writePortsFile(platform.disk, path, this.listeners(), logger);
  }

  private async removePorts(options: Options): Promise<void> {
    const { logger, platform, pid } = this.parts;
    if (options.portsFileDir === '') return;
    await removePortsFile(platform.disk, portsFilePath(options.portsFileDir, pid), logger);
  }

  shutdown(): Promise<void> {
    const { controls } = this.parts;
    return controls?.isKilled ? controls.killed : this.server.shutdown();
  }

  lameDuck(): void {
    this.server.enterLameDuck();
  }

  /** Rejects with the reason, and changes nothing, when the new configuration cannot be taken. */
  reload(): Promise<void> {
    // One after the other: each is compared with what the one before it left.
    const next = this.reloading.then(() => this.reloadNow());
    this.reloading = next.then(
      () => {
        this.context.configFailedMs = undefined;
      },
      () => {
        this.context.configFailedMs = this.parts.platform.clock.nowMs();
      },
    );
    return next;
  }

  private async reloadNow(): Promise<void> {
    const { logger, platform, pid } = this.parts;
    const turns = reloadTurns(this.server);
    await turns.next();
    const options = await inTurns(turns, inPieces(this.parts.reread()));
    const useCertificates = await (await this.certificatesFor(options))?.prepare(options);
    const ocsp = await this.ocsp.prepare(options);
    await turns.next();
    await lateReload
      .reloadServer(this.server, options, {
        configureLog: (next) => this.parts.configureLog(next),
        writePidFile: (next) => {
          try {
            writePidFile(platform.disk, next.pidFile, pid);
          } catch (error) {
            logger.error((error as Error).message);
          }
        },
        rewritePortsFile: async (old) => {
          await this.removePorts(old);
          await this.writePorts();
        },
      })
      .finally(() => {
        // A reload can fail in a late step, when its options and certificates are in force already.
        if (this.server.options === options) useCertificates?.();
      });
    warnOfDamagedAuthorities(options, platform.disk, logger);
    await this.ocsp.reload(ocsp);
    this.server.events?.onReloaded();
    this.monitor?.onReloaded();
    await this.renewMonitorTls();
  }

  private async renewMonitorTls(): Promise<void> {
    const { tls } = this.server.options;
    if (this.monitor !== undefined && tls !== undefined && this.server.options.httpsPort !== 0) {
      this.monitor.updateTls(await this.httpsSettings(tls));
    }
  }

  /** A client connection without TCP. */
  connectInProcess(): Duplex {
    return new PipeSocket(this.dialInProcess(), this.parts.network.readBuffer);
  }

  /** The same in the shape that nats.js takes for a WebSocket. */
  webSocketInProcess(): WebSocketLike {
    return new PipeWebSocket(this.dialInProcess(), this.parts.network.readBuffer);
  }

  /** A connection that is refused is closed by the server's end, behind its -ERR. */
  private dialInProcess(): Stream {
    const { controls, network, platform } = this.parts;
    const [dialled, accepted] =
      controls?.createPipe(network.readBuffer) ??
      createPipe(platform.scheduler, network.readBuffer);
    this.server.clientListener.accept(
      negotiated(accepted, 'an in-process connection needs no TLS'),
      'in-process',
    );
    return dialled;
  }
}

/** Leaves out the users that are identified only by a certificate. */
function withPasswords(options: Options): Pick<Options, 'password' | 'users'> {
  const users = options.users.filter(
    (user) => user.password !== '' || !mapsCertificateTo(options, user),
  );
  return { password: options.password, users };
}
