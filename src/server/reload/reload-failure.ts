import { errorText } from '../../base/error-text.ts';
import type { Logger } from '../../platform/logger.ts';

/** A file may have several faults. Each gets a line of its own, which nobody can forge. */
export function logReloadFailure(logger: Logger, error: unknown): void {
  const [first = '', ...others] = errorText(error).trimEnd().split('\n');
  logger.error(`Failed to reload server configuration: ${first}`);
  for (const line of others) logger.error(line);
}
