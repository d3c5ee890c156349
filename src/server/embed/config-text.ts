/**
 * Typed options of the embed API become a text of the configuration language, and what is wrong with them is said as
 * the program that gave them knows them: by `websocket.port`, in the words of JavaScript.
 */
import { hexEscape } from '../../base/escapes.ts';
import type { ConfNode } from '../../conf/node.ts';
import type { Audience } from '../../options/read/config-problem.ts';
import { programWords, shapeWords } from '../../options/read/value-words.ts';
import { asChildren, type OptionRow, type ValueShape } from '../../options/rows/option-row.ts';
import { optionRows } from '../../options/table.ts';
import type { ServerConfig } from './server-config.ts';

type Rows = readonly OptionRow<never>[];

/** `maxPayload` → `max_payload`; keys with a dot or blank (subjects, user names) stay. */
function snakeCase(key: string): string {
  return /^[a-z][A-Za-z0-9]*$/.test(key)
    ? key.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`)
    : key;
}

function camelCase(key: string): string {
  return key.replace(/_([a-z0-9])/g, (_, char: string) => char.toUpperCase());
}

/** Maps whose keys are names of the user's, not options. */
const freeKeys = new Set(['mappings', 'server_metadata', 'headers', 'metadata', 'match']);

/** The same, inside permissions. */
const rightKeys = new Set(['streams', 'consumers', 'buckets', 'object_stores']);

/** Options that are sizes: a file takes their units in a bare number only. */
const sizeKeys = new Set([
  ...['max_control_line', 'max_connect_line', 'max_payload', 'max_pending'],
  ...['max_mem_store', 'max_file', 'max_buffered_size'],
  ...['max_bytes', 'max_msg_size', 'max_value_size', 'bytes'],
]);
const size = /^\d+(?:\.\d+)?[kmgt]i?b?$/i;

/** Options whose name in a file is another one. */
const typedNames = new Map([
  ['max_mem_store', 'maxMemory'],
  ['max_memory_store', 'maxMemory'],
  ['max_mem', 'maxMemory'],
]);

/** Where an entry stands in the options given, and what the table knows of it. */
interface Place {
  readonly path: string;
  readonly rows: Rows;
  readonly shape: ValueShape | undefined;
  /** The keys below are the user's own. */
  readonly free: boolean;
}

/** Writes options, an entry a line, and remembers which option stands in which line. */
export class ConfigText {
  text = '';
  private line = 1;
  private readonly paths = new Map<number, string>();
  /** Names as the program has them, by those of the text. */
  private readonly given = new Map<string, string>();

  /** Throws TypeError for values that a file cannot hold. */
  constructor(config: ServerConfig) {
    const { jetstream } = config;
    const top = { path: '', rows: asChildren(optionRows), shape: undefined, free: false };
    if (typeof jetstream === 'object' && jetstream !== null) {
      const { maxMemory, ...rest } = jetstream;
      this.entries({ ...config, jetstream: { maxMemStore: maxMemory, ...rest } }, top);
    } else this.entries({ ...config }, top);
  }

  /** For processConfigString. */
  get audience(): Audience {
    const pathOf = (node: ConfNode): string | undefined => this.paths.get(node.line);
    return {
      words: programWords,
      place: (node, message) => {
        const path = pathOf(node) ?? '';
        const named = path === '' || message.startsWith(path);
        return named || (!/[.[]/.test(path) && message.includes(path)) ? '' : `${path}: `;
      },
      option: (key, node) => pathOf(node) ?? camelCase(key),
      names: (text) => typedOptionNames(text, this.given),
    };
  }

  private write(text: string): void {
    this.text += text;
    if (text.endsWith('\n')) this.line++;
  }

  private entries(map: object, place: Place): void {
    for (const [key, value] of Object.entries(map)) {
      // Leaving out a condition of an OIDC rule would let more tokens in.
      if (value === undefined && !place.path.endsWith('.match')) continue;
      const name = place.free ? key : snakeCase(key);
      const shown = typedNames.get(name) ?? key;
      const path = memberPath(place.path, shown);
      const row = place.free ? undefined : place.rows.find(({ keys }) => keys.includes(name));
      this.paths.set(this.line, path);
      this.given.set(name, shown);
      this.write(`${quote(name)}: `);
      const shape = place.free && place.shape === 'string map' ? 'string' : row?.shape;
      const free = freeKeys.has(name) || (rightKeys.has(name) && /permissions$/i.test(place.path));
      const inner = { path, rows: row?.children ?? [], shape, free };
      this.value(value, name, inner);
      this.write('\n');
    }
  }

  private value(value: unknown, name: string, place: Place): void {
    if (Array.isArray(value)) {
      this.write('[');
      for (const [index, item] of value.entries()) {
        if (index > 0) this.write(', ');
        this.value(item, name, { ...place, path: `${place.path}[${index}]` });
      }
      // A number would take the bracket for a part of itself.
      this.write(' ]');
    } else if (value !== null && typeof value === 'object') {
      this.write('{\n');
      this.entries(value, place);
      // nats-server names the end of a block in an array.
      this.paths.set(this.line, place.path);
      this.write('}');
    } else this.write(scalarText(value, name) ?? refuse(value, place));
  }
}

function scalarText(value: unknown, name: string): string | undefined {
  if (typeof value === 'string') {
    return sizeKeys.has(name) && size.test(value) ? value : quote(value);
  }
  if (typeof value === 'boolean') return String(value);
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return String(value);
  if (typeof value === 'number' && Number.isFinite(value)) return value.toFixed(9);
  return undefined;
}

function refuse(value: unknown, { path, shape }: Place): never {
  throw new TypeError(wrongValue(path, shapeWords(shape ?? 'any', programWords), value));
}

/** `port takes an integer, not null: …`, of a value that no file could have. */
export function wrongValue(path: string, wanted: string, value: unknown): string {
  const named = value === null || value === undefined || typeof value === 'number';
  const advice = value === null ? ': leave it out for the default' : '';
  return `${path} takes ${wanted}, not ${named ? String(value) : typeWords(value)}${advice}`;
}

function typeWords(value: unknown): string {
  if (Array.isArray(value)) return 'an array';
  return `${typeof value === 'object' ? 'an' : 'a'} ${typeof value}`;
}

function memberPath(path: string, key: string): string {
  if (!/^[A-Za-z_$][\w$]*$/.test(key)) return `${path}[${JSON.stringify(key)}]`;
  return path === '' ? key : `${path}.${key}`;
}

/** A double-quoted string of the configuration language. */
function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&').replace(/[^ -~\x80-\uffff]/g, hexEscape)}"`;
}

/** Is there an option of this name, apart from those of `createServer` alone? */
export function isOptionName(name: string): boolean {
  return optionRows.some(({ keys }) => keys.includes(snakeCase(name).toLowerCase()));
}

let optionNames: Set<string> | undefined;

/** Names of options in a text of nats-server, `max_payload`, as typed options have them: `maxPayload`. */
export function typedOptionNames(text: string, given?: ReadonlyMap<string, string>): string {
  optionNames ??= namesOf(asChildren(optionRows), new Set());
  const known = optionNames;
  return text.replace(/[a-z][a-z0-9]*(?:_[a-z0-9]+)+/g, (name) =>
    known.has(name) ? (typedNames.get(name) ?? camelCase(name)) : (given?.get(name) ?? name),
  );
}

function namesOf(rows: Rows, found: Set<string>): Set<string> {
  for (const { keys, children = [] } of rows) {
    for (const key of keys) found.add(key);
    namesOf(children, found);
  }
  return found;
}
