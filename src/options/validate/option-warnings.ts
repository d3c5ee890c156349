import { goQuote } from '../../base/go-quote.ts';
import { featureFlagDefaults } from '../feature-flags.ts';
import type { Options } from '../types.ts';
import { unknownNameWarnings } from './name-references.ts';
import { openPorts } from './open-ports.ts';
import { refuseUnsupported } from './unsupported-options.ts';
import { oidcWarnings } from './validate-oidc.ts';

/**
 * Lines for the log about valid options that do not do what they seem to, at a start, a reload and `tnatsd -t`.
 * Throws OptionsError for one that must not be ignored.
 */
export function optionWarnings(options: Options): string[] {
  const lines = [...refuseUnsupported(options), ...unknownNameWarnings(options)];
  lines.push(...new Set(options.slips), ...oidcWarnings(options));
  for (const { cause, remedy } of openPorts(options)) lines.push(`${cause} ${remedy}`);
  const { jetstream, accounts } = options;
  if (!jetstream.enabled && [jetstream, ...accounts].some(({ declared }) => declared?.length)) {
    lines.push(
      'Declared streams are not created, because JetStream is off: add "jetstream: enabled"',
    );
  }
  for (const name of Object.keys(options.featureFlags)) {
    if (!featureFlagDefaults.has(name)) lines.push(`Feature flag ${goQuote(name)} has no effect`);
  }
  if (options.maxConn < 0) {
    lines.push('Option "max_connections" is 0 or less: every client is refused');
  }
  return lines;
}
