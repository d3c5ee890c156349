/** The production composition of a server on the simulated machine. */

import type {
  Accepted,
  Dialled,
  DialTarget,
  ServerNetwork,
} from '../../src/connection/server-network.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import type { Options } from '../../src/options/types.ts';
import type { Disk } from '../../src/platform/disk.ts';
import type { Logger } from '../../src/platform/logger.ts';
import type { Stream } from '../../src/platform/network.ts';
import { type SimPlatform, simPlatform } from '../../src/platform/sim/sim.ts';
import { ProgramServer } from '../../src/server/program-server.ts';
import { type SimWorkers, withSimWorkers } from './sim-workers.ts';

export const serverAddress = { address: '10.0.0.1', port: 4222 };

export interface SimServer {
  readonly platform: SimPlatform;
  readonly program: ProgramServer;
  readonly log: readonly string[];
}

/** Small read areas put more message borders between chunks; the parser may not care. */
export interface ReadAreaSizes {
  readonly headroom: number;
  readonly capacity: number;
}

function readArea(sizes: ReadAreaSizes): ServerNetwork['readBuffer'] {
  const buffer = Buffer.alloc(sizes.headroom + sizes.capacity + 64);
  const view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
  return { buffer, view, ...sizes };
}

/** Sees, or changes, the server's end of every connection. */
export type WrapStream = (stream: Stream) => Stream;

const noTls = () => Promise.reject(new Error('the simulation has no TLS'));

/** Connects as a server does: resolves with a stream that does not read yet. */
function simDial(
  platform: SimPlatform,
  from: string,
  { host, port, timeoutMs }: DialTarget,
): Promise<Dialled> {
  return new Promise((resolve, reject) => {
    const stream = platform.network.dial(from, { address: host, port });
    stream.pause();
    const fail = (error: Error): void => {
      late.clear();
      reject(error);
    };
    const late = platform.time.after(timeoutMs, () => {
      stream.destroy();
      fail(new Error(`dial tcp ${host}:${port}: i/o timeout`));
    });
    const refused = new Error(`dial tcp ${host}:${port}: connect: connection refused`);
    stream.handler = { onBytes() {}, onDrain() {}, onClose: () => fail(refused) };
    stream.onConnect = () => {
      late.clear();
      resolve({ stream, upgrade: noTls });
    };
  });
}

/** The network as the server at `address` sees it. */
export function simServerNetwork(
  platform: SimPlatform,
  area: ServerNetwork['readBuffer'],
  wrapStream: WrapStream,
  address = serverAddress.address,
): ServerNetwork {
  return {
    readBuffer: area,
    dial: (target) => simDial(platform, address, target),
    resolve: (host) => Promise.resolve([host]),
    listen(where, _tls, onAccept) {
      const listener = platform.network.listen(address, where.port, (stream) => {
        const accepted: Accepted = {
          stream: wrapStream(stream),
          peek: noTls,
          upgrade: noTls,
        };
        onAccept(accepted);
      });
      return Promise.resolve({
        host: listener.host,
        port: listener.port,
        missing: [],
        prepareTls: () => Promise.resolve({ missing: [], use() {} }),
        close: () => listener.close(),
      });
    },
  };
}

/** `name` tells whose lines they are. Messages and interest are traced when somebody reads all events. */
export function recordingLogger(platform: SimPlatform, log: string[], name = 'log'): Logger {
  const { time } = platform;
  const level = (kind: string) => (text: string) => {
    log.push(`[${kind}] ${text}`);
    time.note(`${name} ${kind} ${text}`);
  };
  return {
    debugEnabled: true,
    traceEnabled: time.trace.onLine !== undefined,
    notice: level('INF'),
    warn: level('WRN'),
    error: level('ERR'),
    fatal: level('FTL'),
    debug: level('DBG'),
    trace: (text) => time.trace.show(time.monotonicMs(), `${name} TRC ${text}`),
  };
}

/** The platform of one server: nothing happens in it once its life is over. */
export function mortal(platform: SimPlatform, life: { readonly over: boolean }): SimPlatform {
  const { time } = platform;
  const living = (callback: () => void) => (): void => {
    if (!life.over) callback();
  };
  return {
    ...platform,
    timers: {
      after: (ms, callback) => time.after(ms, living(callback)),
      every: (ms, callback) => time.every(ms, living(callback)),
    },
    scheduler: {
      endOfTurn: (callback) => time.endOfTurn(living(callback)),
      yieldThen: (callback) => time.yieldThen(living(callback)),
    },
  };
}

export interface SimServerParts {
  readonly platform: SimPlatform;
  readonly area: ServerNetwork['readBuffer'];
  /** The disk as this server sees it; that of the platform when it is left out. */
  readonly disk?: Disk;
  readonly wrapStream?: WrapStream;
  readonly workers?: SimWorkers | undefined;
  /** Gets its lines. */
  readonly log?: string[];
  change(options: Options): void;
  /** What a reload finds; without it nothing has changed. */
  readonly reread?: () => Options;
}

/** A machine without a server, whose network delivers into `area`. */
export function simMachineOf(seed: number, sizes: ReadAreaSizes): SimServerParts {
  const area = readArea(sizes);
  return { platform: simPlatform(seed, area), area, change() {} };
}

/** Starts a server whose options are the defaults with `change` applied. */
export async function startSimServer(
  seed: number,
  sizes: ReadAreaSizes,
  change: (options: Options) => void,
): Promise<SimServer> {
  return startSimServerOn({ ...simMachineOf(seed, sizes), change });
}

/** The same on a machine that is there already: after a crash, for example. */
export async function startSimServerOn(parts: SimServerParts): Promise<SimServer> {
  const { platform, area, disk = platform.disk, wrapStream = (stream) => stream } = parts;
  const { log = [] } = parts;
  const options = defaultOptions();
  options.port = serverAddress.port;
  options.noSigs = true;
  parts.change(options);
  const program = new ProgramServer({
    options,
    logger: recordingLogger(platform, log),
    platform: { ...platform, disk },
    network: withSimWorkers(simServerNetwork(platform, area, wrapStream), platform, parts.workers),
    pid: 1,
    reread: parts.reread ?? (() => options),
    configureLog() {},
  });
  await platform.time.runUntil(program.start());
  return { platform, program, log };
}
