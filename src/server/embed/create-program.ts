/** Makes the server of the library from the options of `createServer`. */

import { withIoWorkers } from '../../io/late-workers.ts';
import { defaultOptions } from '../../options/default-options.ts';
import {
  ConfigFileError,
  OptionsError,
  type ReportedProblem,
} from '../../options/option-errors.ts';
import {
  type ConfigResult,
  linesOf,
  processConfigFileInPieces,
  processConfigStringInPieces,
} from '../../options/process-config.ts';
import type { Options } from '../../options/types.ts';
import { type Logger, silentLogger } from '../../platform/logger.ts';
import { nodePlatform } from '../../platform/node/node.ts';
import { nodeConfigFiles } from '../../platform/node/node-config-files.ts';
import { atOnce, type Pieces } from '../../platform/work-turns.ts';
import { NodeNetwork } from '../../transport/node-network.ts';
import type { ServerControls } from '../controls/server-controls.ts';
import { ProgramServer } from '../program-server.ts';
import { checkEmbedOptions } from './check-embed-options.ts';
import { ConfigText, typedOptionNames } from './config-text.ts';
import type { CreateServerOptions, ServerLogger } from './create-server-options.ts';
import { inheritHost } from './listener-hosts.ts';
import { dropReplacedUsers, overriding } from './overrides.ts';
import type { ServerConfig } from './server-config.ts';

/** File, text and typed options, in this order, over nats-server's defaults. */
function* readOptions(
  given: CreateServerOptions,
  warn: (line: string) => void,
  controls: ServerControls | undefined,
): Pieces<Options> {
  checkEmbedOptions(given);
  const { configFile, config, logger: _logger, autoListen: _autoListen, ...typed } = given;
  const options = defaultOptions();
  options.noSigs = true;
  options.needsDeclared = true;
  const report = ({ warnings }: ConfigResult) => {
    for (const { line } of warnings) warn(line);
  };
  if (configFile !== undefined)
    report(yield* processConfigFileInPieces(configFile, nodeConfigFiles, options));
  const finishConfining = configFile === undefined ? undefined : controls?.confineFile(options);
  if (config !== undefined)
    report(
      yield* overriding(options, processConfigStringInPieces(config, nodeConfigFiles, options)),
    );
  const explicit = configFile !== undefined || config !== undefined;
  // Without a file an embedded server is a private one: loopback, on a free port.
  const { host = '127.0.0.1', port = -1 } = typed;
  const defaults: ServerConfig = explicit ? {} : { host, port };
  const withDefaults = { ...typed, ...defaults };
  dropReplacedUsers(options, typed);
  report(yield* overriding(options, readTyped(withDefaults, options)));
  inheritHost(options, withDefaults);
  finishConfining?.();
  return options;
}

/** Reads typed options. Their errors name the property, because a program has no file positions. */
function* readTyped(typed: ServerConfig, options: Options): Pieces<ConfigResult> {
  const text = new ConfigText(typed);
  if (text.text === '') return { warnings: [], warningText: '' };
  try {
    return yield* processConfigStringInPieces(text.text, nodeConfigFiles, options, text.audience);
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    const errors = error.errors.map(withoutPlace);
    const warnings = error.warnings.map(withoutPlace);
    const message = linesOf([...warnings, ...errors]).join('\n');
    throw new ConfigFileError(message, errors, warnings);
  }
}

function withoutPlace(problem: ReportedProblem): ReportedProblem {
  const natsLine = problem.natsLine.replace(/^:\d+:\d+: /, '');
  return { ...problem, natsLine, place: undefined };
}

/**
 * Wraps the program's functions in a logger that respects the configured levels. They are called as
 * methods of the program's object.
 */
function levelled(given: ServerLogger): Logger {
  const logger: Logger = {
    ...silentLogger,
    notice: (line) => given.notice?.(line),
    warn: (line) => given.warn?.(line),
    error: (line) => given.error?.(line),
    fatal: (line) => given.fatal?.(line),
    debug: (line) => {
      if (logger.debugEnabled) given.debug?.(line);
    },
    trace: (line) => {
      if (logger.traceEnabled) given.trace?.(line);
    },
  };
  return logger;
}

export function createProgram(
  given: CreateServerOptions,
  controls?: ServerControls,
): ProgramServer {
  const logger = levelled(given.logger ?? {});
  const warn = (line: string) => logger.warn(line);
  function* read(): Pieces<Options> {
    const fresh = yield* readOptions(given, warn, controls);
    controls?.keepPorts(fresh);
    return fresh;
  }
  const options = atOnce(read());
  const configureLog = (next: Options): void => {
    logger.debugEnabled = next.debug;
    logger.traceEnabled = next.trace;
  };
  configureLog(options);
  try {
    const platform = nodePlatform();
    const network = withIoWorkers(new NodeNetwork(), options.ioWorkers, { platform, logger });
    return new ProgramServer({
      options,
      logger,
      platform: controls?.wrapPlatform(platform) ?? platform,
      network: controls?.wrapNetwork(network) ?? network,
      pid: process.pid,
      storeIsOurs: true,
      reread: read,
      controls,
      configureLog,
    });
  } catch (error) {
    const typedOnly = given.configFile === undefined && given.config === undefined;
    if (!(error instanceof OptionsError) || !typedOnly) throw error;
    throw new OptionsError(typedOptionNames(error.message));
  }
}
