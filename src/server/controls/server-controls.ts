import type { ServerNetwork } from '../../connection/server-network.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { Options } from '../../options/types.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';

/** The places at which a test takes hold of one run of a server. A production server has none, and no option gives it any. */
export interface ServerControls {
  readonly Deliverer: typeof Deliverer;
  readonly isKilled: boolean;
  /** Resolves when a killed server has let go of its files and ports. */
  readonly killed: Promise<void>;
  wrapPlatform(platform: Platform): Platform;
  wrapNetwork(network: ServerNetwork): ServerNetwork;
  /** The two ends of a connection without TCP: the client's and the server's. */
  createPipe(target: ServerNetwork['readBuffer']): readonly [Stream, Stream];
  /** The clock for JetStream, which the test can move. */
  shift(clock: Clock): Clock;
  /** Called when only the configuration file has been read. Removes what would reach outside the test, and returns what to call after the other options. */
  confineFile(options: Options): (() => void) | undefined;
  /** Where the options ask for any free port, this puts in the port that the server had before its restart. */
  keepPorts(options: Options): void;
  /** The directory for JetStream if the options name none. It outlasts a restart. */
  temporaryStore(): string;
}
