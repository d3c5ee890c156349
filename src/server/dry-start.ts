/**
 * Would this server start? Everything that a start does is done, by the same code, on a machine where it leaves no trace: no port is
 * taken, the store is an empty one, files are written elsewhere, nobody is asked over the network.
 */
import { keysErrorPrefix } from '../auth/oidc/oidc-status.ts';
import type { Options } from '../options/types.ts';
import { dryDisk } from '../platform/files/dry-disk.ts';
import { goFileError } from '../platform/files/go-file-error.ts';
import { makeTempDirectory, removeTempDirectory } from '../platform/files/temp-directory.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { DryNetwork } from '../transport/dry-network.ts';
import { refuseMisreadKey, storeDirectory } from './jetstream/jetstream-start.ts';
import { ProgramServer } from './program-server.ts';

/** Rejects with what would end the start; `logger` gets the lines of it. Changes the options. */
export async function dryStart(
  options: Options,
  platform: Platform,
  logger: Logger,
): Promise<void> {
  const folder = temporaryFolder();
  if (folder === undefined) {
    // Containers may have none; the file itself was read.
    logger.warn('the startup check was skipped: there is no directory for temporary files');
    return;
  }
  const hidden = storeDirectory(options, platform.machine);
  const disk = dryDisk({ folder, hidden });
  try {
    // This check needs the real store.
    if (options.jetstream.enabled) await refuseMisreadKey(platform.disk, options, hidden);
    delete options.misreadKey;
    await startOn({ ...platform, disk }, options, logger);
  } finally {
    removeTempDirectory(folder);
  }
}

function temporaryFolder(): string | undefined {
  try {
    return makeTempDirectory('tnatsd-check-');
  } catch {
    return undefined;
  }
}

async function startOn(platform: Platform, options: Options, logger: Logger): Promise<void> {
  if (options.logFile !== '') checkLogFile(platform, options.logFile);
  // Whether a certificate has a status to staple only its responder knows; that nobody asks is no fault of the options.
  options.ocsp = { mode: 'never', overrideUrls: [] };
  options.needsDeclared = true;
  const warn = (line: string): void => {
    // No OIDC provider is asked either.
    if (line.startsWith(keysErrorPrefix)) return;
    if (!line.endsWith('has MustStaple but OCSP is disabled')) logger.warn(line);
  };
  const program = new ProgramServer({
    options,
    logger: { ...logger, warn },
    platform,
    network: new DryNetwork(),
    pid: process.pid,
    reread: () => options,
    configureLog() {},
  });
  try {
    await program.start();
  } finally {
    await program.shutdown();
  }
}

function checkLogFile({ disk }: Platform, path: string): void {
  try {
    disk.writeFileSync(path, '');
  } catch (error) {
    throw new Error(`error opening file: ${goFileError('open', path, error)}`);
  }
}
