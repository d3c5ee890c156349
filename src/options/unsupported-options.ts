import { goQuote } from '../base/go-quote.ts';
import type { Options } from './types.ts';

/*
 * What is configured and not there yet. An option that protects or restricts must not be ignored:
 * a server that has one refuses to start. One that only adds is named in a warning.
 * To enable a feature, delete its row. `-t` asks nothing of this: it judges files as nats-server does.
 */

interface Unsupported {
  /** The option, as a reader of the configuration knows it. */
  readonly option: string;
  /** Where it is configured, or undefined when it is not. */
  readonly placeOf: (options: Options) => string | undefined;
}

const protects = 'it protects or restricts, so the server does not start without honouring it';

/** Options that protect or restrict. */
const refused: readonly Unsupported[] = [
  { option: 'tpm', placeOf: ({ jetstream }) => jetstream.tpm && 'jetstream' },
];

/** Options that add something. */
const inactive: readonly Unsupported[] = [
  { option: 'prof_port', placeOf: ({ profPort }) => portPlace(profPort) },
];

function portPlace(port: number): string | undefined {
  return port === 0 ? undefined : `port ${port}`;
}

/** An option that this version cannot honour and must not ignore. */
export class UnsupportedOptionError extends Error {
  readonly code = 'OPTION_UNSUPPORTED';
  readonly option: string;

  constructor(option: string, place: string, configFile: string, reason = protects) {
    const file = configFile === '' ? '' : ` in ${configFile}`;
    super(`option ${goQuote(option)} (${place})${file} is not supported yet: ${reason}`);
    this.name = 'UnsupportedOptionError';
    this.option = option;
  }
}

/**
 * Throws UnsupportedOptionError for the first configured option that protects and is not there yet.
 * Returns a line for the log for each one that only adds.
 */
export function refuseUnsupported(options: Options): string[] {
  for (const { option, placeOf } of refused) {
    const place = placeOf(options);
    if (place) throw new UnsupportedOptionError(option, place, options.configFile);
  }
  return inactive.flatMap(({ option, placeOf }) => {
    const place = placeOf(options);
    return place ? [`Option ${goQuote(option)} (${place}) is not active yet`] : [];
  });
}
