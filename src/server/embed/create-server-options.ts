import type { Logger } from '../../platform/logger.ts';
import type { ServerConfig } from './server-config.ts';

export interface CreateServerOptions extends ServerConfig {
  /** A configuration file, read first; the other options win over it. */
  configFile?: string;
  /** Configuration text in the language of the file, read after the file: for every other option. */
  config?: string;
  /** Gets the log lines; nothing is written without one. `debug` and `trace` choose the levels. */
  logger?: ServerLogger;
  /** False: do not listen yet, `listen()` does. */
  autoListen?: boolean;
}

/**
 * Functions that take log lines, without time and level. A level without a function is not logged.
 */
export type ServerLogger = Partial<
  Pick<Logger, 'notice' | 'warn' | 'error' | 'fatal' | 'debug' | 'trace'>
>;
