import { dirname, join } from 'node:path';
import { textFileBytes } from '../base/text-file.ts';
import { atOnce, type Pieces } from '../platform/work-turns.ts';
import { withCause } from './blame.ts';
import { Budget, MAX_CHAIN, MAX_DEPTH } from './budget.ts';
import { spacedJson } from './closing-number.ts';
import { type CommaSlip, commaAdvice } from './comma-slip.ts';
import { configDigest, type RawStrings } from './digest.ts';
import { ConfError, type ConfErrorCode } from './errors.ts';
import { fileProblem } from './file-problem.ts';
import { lexTop } from './lex-structure.ts';
import { type Item, Lexer } from './lexer.ts';
import { looksSecret, misreadVariable } from './misread-variable.ts';
import {
  type ConfArray,
  type ConfMap,
  type ConfNode,
  type ConfValue,
  isConfArray,
  isConfMap,
} from './node.ts';
import type { Replacement } from './replacement.ts';
import { isBroken, textOf } from './runes.ts';
import { readBoolean, readDate, readFloat, readInteger, type Scalar } from './scalars.ts';
import { syntaxAdvice } from './syntax-advice.ts';

/*
 * Builds values from lexed items. Two stacks do the work: the open containers, and the keys that
 * wait for their value. A key whose value never comes (`{ a: }`) stays on its stack and is then
 * taken for the key of the next value outside: nats-server does this, so files depend on it and so
 * does the digest.
 *
 * A variable is looked up in the open maps from the inside out, among what was set so far, then in
 * the environment, whose text is parsed by this same language. Nothing here recurses over the
 * nesting of values; inclusions and environment variables recurse and are bounded by the Budget.
 */

/** Where configuration text comes from: the real disk and environment, or a test's. */
export interface ConfSource {
  /** The path as given on the command line; positions and includes are relative to it. */
  file: string;
  /** Reads a whole file; throws Node's error with its `code` (ENOENT…). */
  readFile(path: string): Uint8Array | string;
  env(name: string): string | undefined;
  /** Is the value of such a key never to be shown? */
  isSecret?(key: string): boolean;
  /** All of the text declares streams, so its keys may have the escapes of JSON. */
  isDeclarations?: boolean;
}

export interface ParsedConfig {
  root: ConfMap;
  /** `sha256:…` over the parsed values, equal to the one `nats-server -t` prints. */
  digest: string;
  /** Blocks and lists whose key was set again. */
  replacements: Replacement[];
  /** Numbers that a comma has cut in two. */
  commas: CommaSlip[];
}

/** Parses `text` as the content of `source.file`. Throws ConfError. */
export function* parseConfigInPieces(
  text: string | Uint8Array,
  source: ConfSource,
): Pieces<ParsedConfig> {
  const raw: RawStrings = { keys: new WeakMap(), values: new WeakMap() };
  const replacements: Replacement[] = [];
  const commas: CommaSlip[] = [];
  const budget = new Budget();
  const context: Context = {
    source,
    budget,
    raw,
    replacements,
    commas,
    environment: undefined,
    parsed: { items: 0 },
  };
  const root = yield* parseBytes(toBytes(text), source.file, context);
  return { root, digest: yield* configDigest(root, raw), replacements, commas };
}

/** Reads and parses a file. Throws ConfError, with Go's text for a file that cannot be read. */
export function parseConfigFile(path: string, source: Omit<ConfSource, 'file'>): ParsedConfig {
  return atOnce(parseConfigFileInPieces(path, source));
}

export function parseConfigFileInPieces(
  path: string,
  source: Omit<ConfSource, 'file'>,
): Pieces<ParsedConfig> {
  const place = { file: path, line: 0, column: 0 };
  const full = { ...source, file: path };
  let text: string | Uint8Array;
  try {
    text = full.readFile(path);
  } catch (error) {
    throw new ConfError('CONF_FILE', fileProblem(path, error), place);
  }
  return parseConfigInPieces(text, full);
}

interface Context {
  source: ConfSource;
  budget: Budget;
  raw: RawStrings;
  replacements: Replacement[];
  commas: CommaSlip[];
  /** Of all files together. */
  parsed: { items: number };
  /** Inside the value of an environment variable: the place of the reference to it, and whether its key is secret. */
  environment: { file: string; line: number; column: number; secret: boolean } | undefined;
}

function toBytes(text: string | Uint8Array): string {
  if (typeof text === 'string') return Buffer.from(text, 'utf8').toString('latin1');
  return textFileBytes(text).toString('latin1');
}

function* parseBytes(bytes: string, file: string, context: Context): Pieces<ConfMap> {
  const problem = context.budget.addInput(bytes.length);
  if (problem !== undefined) {
    throw new ConfError('CONF_LIMIT', problem, { file, line: 0, column: 0 });
  }
  try {
    return yield* new Parser(bytes, file, context).parse();
  } catch (error) {
    if (!(error instanceof ConfError) || error.file !== file) throw error;
    const spaced = error.code === 'CONF_SYNTAX' ? spacedJson(bytes) : undefined;
    if (spaced !== undefined) return yield* parseBytes(spaced, file, context);
    throw withCause(error, bytes, context.commas);
  }
}

/** The name under which the value of an environment variable is parsed. */
const ENVIRONMENT_KEY = 'pk';
/** `$2a$11$…`: a bare bcrypt hash looks like a variable and is not one. */
const BCRYPT = /^2(?:a\$|[bxy]\$\d\d\$)/;
/** So many slips of a kind are remembered for warnings. */
const SLIPS_MAX = 100;
/** Lists that nats-server does not have. */
const DECLARED_LISTS = /^(streams|buckets|object_stores)$/i;
const REDACTED = '[REDACTED]';
const ITEMS_PER_PIECE = 2048;

class Parser {
  private readonly lexer: Lexer;
  private readonly file: string;
  private readonly context: Context;
  private readonly root: ConfMap = { kind: 'map', entries: new Map() };
  private readonly open: (ConfMap | ConfArray)[] = [this.root];
  private readonly keys: Item[] = [];
  /** The outermost open list of declarations. */
  private declared: ConfArray | undefined;

  constructor(bytes: string, file: string, context: Context) {
    this.lexer = new Lexer(bytes, lexTop);
    this.lexer.hasJsonKeys = context.source.isDeclarations === true;
    this.file = file;
    this.context = context;
  }

  *parse(): Pieces<ConfMap> {
    let last: Item | undefined;
    for (;;) {
      const item = this.lexer.nextItem();
      if (item.type === 'eof') {
        // A last `}` lexes as a key: the end of a file in JSON form.
        if (last?.type === 'key' && last.val !== '}') this.failAtEnd(item);
        this.close(this.root, item);
        return this.root;
      }
      last = item;
      if (item.type === 'include') yield* this.include(item);
      else this.processItem(item);
      if (++this.context.parsed.items % ITEMS_PER_PIECE === 0) yield;
    }
  }

  private failAtEnd(item: Item): never {
    const file = this.context.environment === undefined ? this.file : '';
    const place = `${file}:${item.line}:${item.column}`;
    throw this.error(
      'CONF_SYNTAX',
      `config is invalid (${place})`,
      item,
      'the last key has no value',
    );
  }

  private processItem(item: Item): void {
    switch (item.type) {
      case 'error':
        throw this.syntaxError(item);
      case 'key':
        this.keys.push(item);
        break;
      case 'mapStart':
        this.openContainer({ kind: 'map', entries: new Map() }, item);
        break;
      case 'arrayStart':
        this.openContainer({ kind: 'array', items: [] }, item);
        break;
      case 'mapEnd':
      case 'arrayEnd':
        this.closeContainer(item);
        break;
      case 'variable':
        this.setVariable(item);
        break;
      default:
        this.processScalar(item);
        break;
    }
  }

  private syntaxError({ val: text, ...item }: Item): ConfError {
    const message = `Parse error on line ${item.line}: '${text}'`;
    return this.error('CONF_SYNTAX', message, { ...item, val: text }, syntaxAdvice(text));
  }

  private processScalar(item: Item): void {
    const text = textOf(item.val);
    switch (item.type) {
      case 'string':
        this.setString(item, text);
        break;
      case 'integer':
        this.noteComma(item);
        this.setScalar(item, readInteger(text));
        break;
      case 'float':
        this.setScalar(item, readFloat(text));
        break;
      case 'bool':
        this.setScalar(item, readBoolean(text));
        break;
      case 'datetime':
        this.setScalar(item, readDate(text));
        break;
      default:
        break; // comments
    }
  }

  private setString(item: Item, text: string): void {
    const node = this.set(item, text);
    // A text in quotes is emitted with its closing quote read.
    if (text === 'null' && this.lexer.input.endsWith(text, this.lexer.pos)) node.written = text;
    if (text.includes('\ufffd') && isBroken(item.val)) this.context.raw.values.set(node, item.val);
  }

  private setScalar(item: Item, scalar: Scalar): void {
    if ('problem' in scalar) {
      const shown = this.isSecret()
        ? scalar.problem.replace(/'.*'/s, `'${REDACTED}'`)
        : scalar.problem;
      throw this.error('CONF_VALUE', shown, item, 'a string of digits needs quotes');
    }
    const node = this.set(item, scalar.value);
    const isNumber = typeof scalar.value === 'bigint' || typeof scalar.value === 'number';
    if (isNumber && !/^-?\d+$/.test(item.val)) node.written = item.val;
  }

  /** The lexer stands right behind the item. In a list, a comma between numbers is meant. */
  private noteComma({ val, line, column }: Item): void {
    const { input, pos } = this.lexer;
    const { commas, environment } = this.context;
    if (input[pos] !== ',' || this.open.at(-1)?.kind !== 'map' || !/^\d+$/.test(val)) return;
    const advice = commaAdvice(val, input.slice(pos, pos + 64), this.isSecret());
    if (advice === undefined || commas.length >= SLIPS_MAX) return;
    const place = environment ?? { file: this.file, line, column };
    commas.push({ file: place.file, line: place.line, column: place.column, advice });
  }

  private openContainer(container: ConfMap | ConfArray, item: Item): void {
    this.open.push(container);
    const isDeclared = isConfArray(container) && DECLARED_LISTS.test(this.keys.at(-1)?.val ?? '');
    if (isDeclared && !this.lexer.hasJsonKeys) {
      this.declared = container;
      this.lexer.hasJsonKeys = true;
    }
    if (this.open.length <= MAX_DEPTH) return;
    throw this.error('CONF_LIMIT', `more than ${MAX_DEPTH} nested levels`, item);
  }

  private closeContainer(item: Item): void {
    const container = this.open.length > 1 ? this.open.pop() : undefined;
    if (container === undefined) throw this.error('CONF_SYNTAX', 'nothing to close', item);
    if (container === this.declared) this.lexer.hasJsonKeys = false;
    this.close(container, item);
    this.set(item, container);
  }

  private close(container: ConfMap | ConfArray, item: Item): void {
    const problem = this.context.budget.addContainer(container);
    if (problem !== undefined) throw this.error('CONF_LIMIT', problem, item);
  }

  private set(item: Item, value: ConfValue): ConfNode {
    const container = this.open.at(-1) ?? this.root;
    const key = isConfMap(container) ? this.keys.pop() : undefined;
    const { line, column } = this.context.environment ?? key ?? item;
    const file = this.context.environment?.file ?? this.file;
    const node: ConfNode = { value, line, column, file, usedVariable: false };
    if (isConfArray(container)) container.items.push(node);
    else if (key !== undefined) this.setKey(container, key.val, node);
    return node;
  }

  private setKey(map: ConfMap, bytes: string, node: ConfNode): void {
    const key = textOf(bytes);
    this.setEntry(map, key, node);
    if (key.includes('\ufffd') && isBroken(bytes)) this.context.raw.keys.set(node, bytes);
  }

  private setEntry(map: ConfMap, key: string, later: ConfNode): void {
    const earlier = map.entries.get(key);
    map.entries.set(key, later);
    // A variable that was used has had its effect.
    if (earlier === undefined || earlier.usedVariable) return;
    if (typeof earlier.value !== 'object' && !isConfArray(later.value)) return;
    const { replacements } = this.context;
    if (replacements.length < SLIPS_MAX) replacements.push({ key, earlier, later });
  }

  private setVariable(item: Item): void {
    if (BCRYPT.test(item.val)) {
      const hash = { ...item, val: `$${item.val}` };
      this.setString(hash, textOf(hash.val));
      return;
    }
    const found = this.lookUp(item);
    found.usedVariable = true;
    const node = this.set(item, found.value);
    node.variable = `$${textOf(item.val)}`;
    if (found.written !== undefined) node.written = found.written;
    if (found.misread !== undefined) node.misread = found.misread;
    const broken = this.context.raw.values.get(found);
    if (broken !== undefined) this.context.raw.values.set(node, broken);
  }

  private lookUp(item: Item): ConfNode {
    const name = textOf(item.val);
    for (let i = this.open.length - 1; i >= 0; i--) {
      const container = this.open[i];
      const node = container?.kind === 'map' ? container.entries.get(name) : undefined;
      if (node !== undefined) return node;
    }
    // What should be a variable may be a password that begins with `$`.
    const shown = this.isSecret() ? REDACTED : name;
    const about = `variable reference for '${shown}' on line ${item.line}`;
    const node = this.lookUpEnvironment(name, item, about);
    if (node !== undefined) return node;
    const hint =
      'the variable is not defined in the file or the environment; a string that begins with $ needs quotes';
    throw this.error('CONF_VARIABLE', `${about} can not be found`, item, hint);
  }

  /** Must the value that is being read stay hidden? */
  private isSecret(): boolean {
    const { environment, source } = this.context;
    const key = this.keys.at(-1);
    return (
      environment?.secret === true ||
      (key !== undefined && source.isSecret?.(textOf(key.val)) === true)
    );
  }

  private lookUpEnvironment(name: string, item: Item, about: string): ConfNode | undefined {
    const { budget, source } = this.context;
    const hint =
      'the content of a variable is parsed like a value in the file, so a string needs quotes';
    const fail = (code: ConfErrorCode, why: string): ConfError =>
      this.error(code, `${about} could not be parsed: ${why}`, item, hint);
    if (budget.expanding.has(name)) {
      throw fail('CONF_VARIABLE', `variable reference cycle for '${name}'`);
    }
    const text = source.env(name);
    if (text === undefined) return undefined;
    if (budget.expanding.size >= MAX_CHAIN) throw fail('CONF_LIMIT', 'too many variables nested');
    budget.expanding.add(name);
    const secret = this.isSecret() || looksSecret(name, text);
    try {
      return this.parseEnvironment(name, text, item, secret);
    } catch (error) {
      if (!(error instanceof ConfError)) throw error;
      // The parser's own message quotes a part of the content.
      throw fail(error.code, secret ? 'its content is not a valid value' : error.message);
    } finally {
      budget.expanding.delete(name);
    }
  }

  /** The value of a variable: positions inside it are those of the reference. */
  private parseEnvironment(
    name: string,
    text: string,
    item: Item,
    secret: boolean,
  ): ConfNode | undefined {
    const inMap = this.open.at(-1)?.kind === 'map';
    const { line, column } = (inMap ? this.keys.at(-1) : undefined) ?? item;
    const place = this.context.environment ?? { file: this.file, line, column };
    const environment = { ...place, secret };
    const bytes = toBytes(`${ENVIRONMENT_KEY}=${text}`);
    const root = atOnce(parseBytes(bytes, '', { ...this.context, environment }));
    const node = root.entries.get(ENVIRONMENT_KEY);
    if (node === undefined) return undefined;
    const misread = misreadVariable(name, text, root, node);
    return misread === undefined ? node : Object.assign(node, { misread });
  }

  private *include(item: Item): Pieces<void> {
    const name = textOf(item.val);
    const path = joinPath(dirname(this.file), name);
    const { budget } = this.context;
    const about = `error parsing include file '${name}', `;
    if (budget.including.includes(path) || path === this.file) {
      throw this.error('CONF_INCLUDE', `${about}it includes itself`, item);
    }
    if (budget.including.length >= MAX_CHAIN) {
      throw this.error('CONF_LIMIT', `${about}too many files nested`, item);
    }
    budget.including.push(this.file);
    try {
      yield* this.includeFile(path, item, about);
    } finally {
      budget.including.pop();
    }
  }

  private *includeFile(path: string, item: Item, about: string): Pieces<void> {
    const source = { ...this.context.source, isDeclarations: this.lexer.hasJsonKeys };
    let root: ConfMap;
    try {
      root = yield* parseBytes(this.readIncluded(path, item), path, { ...this.context, source });
    } catch (error) {
      if (!(error instanceof ConfError)) throw error;
      throw new ConfError(error.code, about + error.message, error, error.hint);
    }
    for (const [key, node] of root.entries) this.adopt(key, node);
  }

  /** Sets an included entry, which keeps its own place. */
  private adopt(key: string, node: ConfNode): void {
    const container = this.open.at(-1);
    if (container?.kind === 'map') this.setEntry(container, key, node);
  }

  private readIncluded(path: string, item: Item): string {
    try {
      return toBytes(this.context.source.readFile(path));
    } catch (error) {
      const prefix = this.context.environment === undefined ? '' : 'error opening config file: ';
      throw this.error('CONF_INCLUDE', prefix + fileProblem(path, error), item);
    }
  }

  private error(code: ConfErrorCode, message: string, item: Item, hint = ''): ConfError {
    const { file, line, column } = this.context.environment ?? { file: this.file, ...item };
    return new ConfError(code, message, { file, line, column }, hint);
  }
}

/** Go's filepath.Join: an absolute `name` still lies under `folder`; no slash at the end. */
function joinPath(folder: string, name: string): string {
  const joined = join(folder, name);
  return joined.length > 1 && joined.endsWith('/') ? joined.slice(0, -1) : joined;
}
