import { parseFreeDuration } from '../../base/free-duration.ts';
import type { ConfNode } from '../../conf/node.ts';
import { formatDuration } from '../duration.ts';
import type { ReportedProblem } from '../option-errors.ts';
import { type ConfigError, type ReadOption, UnreadableValue } from './parse-context.ts';
import {
  fileWords,
  fitsShape,
  hasForm,
  quotesAdvice,
  shapeWords,
  takesGoDuration,
  type ValueWords,
  valueWords,
  wantsUnit,
} from './value-words.ts';

/*
 * What is wrong with a configuration, as its author reads it. nats-server's own text stays where it names the
 * cause; a value of the wrong kind, of which it only tells how its program stumbled, is described from the table.
 */

/** For whom problems are worded: the author of a file, or of a program with typed options. */
export interface Audience {
  readonly words: ValueWords;
  /** What stands before the message: the place in a file. */
  readonly place: (node: ConfNode, message: string) => string;
  /** How the author knows an option, by its key and the node of its value. */
  readonly option: (key: string, node: ConfNode) => string;
  /** Names of options in a text of nats-server, as the author writes them. */
  readonly names: (text: string) => string;
}

export const fileAudience: Audience = {
  words: fileWords,
  place: placeText,
  option: (key) => `"${key}"`,
  names: (text) => text,
};

export function placeText({ file, line, column }: ConfNode): string {
  return `${file}:${line}:${column}: `;
}

export function toProblem(error: ConfigError, audience: Audience): ReportedProblem {
  const wrong =
    wrongValue(error, audience) ??
    wrongKind(error, audience) ??
    wrongForm(error, audience) ??
    error.said;
  const node = wrong === undefined ? error.node : error.option?.value;
  const message = wrong ?? audience.names(error.message);
  const hint = wrong === undefined ? audience.names(error.hint) + formHint(error, audience) : '';
  return {
    line: `${node === undefined ? '' : audience.place(node, message)}${message}${hint}`,
    message,
    place: node && { file: node.file, line: node.line, column: node.column },
    natsLine: `${error.node === undefined ? '' : placeText(error.node)}${error.message}`,
  };
}

function wrongValue(error: ConfigError, { words, option: name }: Audience): string | undefined {
  const { option, node } = error;
  if (!(error instanceof UnreadableValue) || option === undefined || node === undefined) return;
  const { value, written } = node;
  const shown = typeof value === 'string' ? words.quote(value) : valueWords(value, words);
  const what = `${shapeWords(error.shape, words)}, not ${(words === fileWords && written) || shown}`;
  return `${name(option.key, option.value)} takes ${what}: ${error.message}`;
}

/** `"port" takes a whole number, not a text: …`, where the value is of a kind that the option does not take. */
function wrongKind({ option }: ConfigError, audience: Audience): string | undefined {
  if (option === undefined || fitsShape(option.row.shape, option.value.value)) return undefined;
  const { row, key, value } = option;
  const { words } = audience;
  const advice = words === fileWords ? quotesAdvice(row.shape, value) : '';
  const what = `${shapeWords(row.shape, words)}, not ${valueWords(value.value, words)}`;
  return `${audience.option(key, value)} takes ${what}${advice === '' ? '' : `: ${advice}`}`;
}

/** A number in quotes where texts have another form, and texts that Go's parser of numbers speaks of. */
function wrongForm({ option, message }: ConfigError, audience: Audience): string | undefined {
  if (option === undefined || !hasForm(option.row.shape) || !unreadable.test(message)) return;
  const { row, key, value } = option;
  if (typeof value.value !== 'string') return;
  const { words } = audience;
  const takes = `${audience.option(key, value)} takes ${shapeWords(row.shape, words)}`;
  // Without quotes, a duration that lacks its unit would only earn a warning.
  const advice = words === fileWords && !wantsUnit(row.shape) ? quotesAdvice(row.shape, value) : '';
  if (advice !== '') return `${takes}, not ${words.quote(value.value)}: ${advice}`;
  return message.includes('strconv.') ? `${takes}, not ${words.quote(value.value)}` : undefined;
}

const unreadable = /pars(e|ing)|must end|missing unit/;

/** A text that should have had a certain form. */
function formHint({ option, message }: ConfigError, { words, option: name }: Audience): string {
  const goForm = option && /unknown unit/.test(message) ? goFormOf(option) : undefined;
  if (goForm !== undefined)
    return ` (as in nats-server, the units are ms, s, m and h, without spaces: write ${words.quote(goForm)})`;
  if (option === undefined || !hasForm(option.row.shape) || !unreadable.test(message)) return '';
  const { row, key, value } = option;
  if (typeof value.value !== 'string') return '';
  return ` (${name(key, value)} takes ${shapeWords(row.shape, words)})`;
}

/** `168h` for `7d`. */
function goFormOf({ row, value: { value } }: ReadOption): string | undefined {
  const isText = takesGoDuration(row.shape) && typeof value === 'string';
  const ns = isText ? parseFreeDuration(value) : undefined;
  return ns === undefined ? undefined : formatDuration(ns).replace(/(?<=[hm])(0m)?0s$/, '');
}
