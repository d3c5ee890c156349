import { goQuote } from '../../base/go-quote.ts';
import { ConfigFileError } from '../../options/option-errors.ts';
import { nearestKey } from '../../options/read/nearest-key.ts';
import { isOptionName, wrongValue } from './config-text.ts';

/** Options of `createServer` that are none of a configuration file: what they take. */
const own: Readonly<
  Record<string, { readonly takes: string; readonly fits: (value: unknown) => boolean }>
> = {
  configFile: {
    takes: 'a string, the path of a file',
    fits: (value) => typeof value === 'string',
  },
  config: {
    takes: 'a string in the language of the configuration file',
    fits: (value) => typeof value === 'string',
  },
  // What has no functions logs nothing.
  logger: { takes: 'an object with functions', fits: () => true },
  autoListen: { takes: 'true or false', fits: () => true },
};

const levels = ['notice', 'warn', 'error', 'fatal', 'debug', 'trace'];

/** Throws TypeError for a value that such an option cannot have, ConfigFileError for a name that is nearly one. */
export function checkEmbedOptions(given: object): void {
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const option = Object.hasOwn(own, name) ? own[name] : undefined;
    if (option === undefined) refuseMisspelt(name);
    else if (!option.fits(value)) throw new TypeError(wrongValue(name, option.takes, value));
  }
  checkLogger((given as { logger?: unknown }).logger);
}

function checkLogger(logger: unknown): void {
  if (typeof logger !== 'object' || logger === null) return;
  for (const level of levels) {
    const value = (logger as Record<string, unknown>)[level];
    if (value === undefined || typeof value === 'function') continue;
    throw new TypeError(wrongValue(`logger.${level}`, 'a function', value));
  }
}

function refuseMisspelt(name: string): void {
  const meant = isOptionName(name) ? undefined : nearestKey(name, Object.keys(own));
  if (meant === undefined) return;
  const message = `unknown field ${goQuote(name)}`;
  const line = `${message} (did you mean ${goQuote(meant)}?)`;
  throw new ConfigFileError(line, [{ line, message, place: undefined, natsLine: message }], []);
}
