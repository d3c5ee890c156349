/** What JetStream takes from the server it is part of; the composition root brings it. */
import type { Account } from '../../account/account.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { Options } from '../../options/types.ts';
import type { Clock, Random, Scheduler, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import type { Logger } from '../../platform/logger.ts';

export interface JetStreamHost {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly disk: Disk;
  readonly logger: Logger;
  /** For moments of rest. */
  releaseMemory?(): void;
  /** The free space of the file system. Undefined: it is not known. */
  availableBytes?(path: string): number | undefined;
  readonly deliverer: Deliverer;
  readonly serverName: string;
  readonly serverId: string;
  /** Follows a reload. */
  readonly options: Options;
  readonly systemAccount: Account;
  account(name: string): Account | undefined;
  accounts(): Iterable<Account>;
  /** Publishes an event in the system account, with or without interest; `build` runs only when somebody listens. */
  publishSystem(subject: string, build: () => object): void;
  /** A client as advisories name it. */
  clientInfo(connection: Connection | undefined, account: Account): object | undefined;
}
