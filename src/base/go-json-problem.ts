import { Buffer, isUtf8 } from 'node:buffer';
import { parseJson } from './foreign-json.ts';
import { goQuote } from './go-quote.ts';

/*
 * Why a text is no JSON, in the words of Go's encoding/json: clients and people see these words in
 * errors. This is a scanner of its own, without recursion, that stops at the first byte that cannot
 * continue a document.
 */

/** Containers inside one another before Go gives up. */
const DEPTH_MAX = 10_000;

/** Thrown inside the scanner; its message is the answer. */
class JsonProblem extends Error {}

/**
 * What is wrong with the JSON in `bytes` (latin1: one character per byte), or undefined. The text is
 * Go's, e.g. `invalid character 'x' after object key`.
 */
export function goJsonProblem(bytes: string): string | undefined {
  if (isShortJson(bytes)) return undefined;
  try {
    new Scanner(bytes).scan();
    return undefined;
  } catch (error) {
    if (error instanceof JsonProblem) return error.message;
    throw error;
  }
}

/**
 * `JSON.parse` has the same grammar, and is far quicker than a scanner that V8 has not compiled yet. It has no limit on
 * depth and builds the value, so it only gets texts that are too short to be too deep.
 */
function isShortJson(bytes: string): boolean {
  return bytes.length <= 2 * DEPTH_MAX && parseJson(bytes) !== undefined;
}

/** One value of several that follow one another, as Go's json.Decoder finds them. */
export interface ScannedValue {
  readonly start: number;
  readonly end: number;
}

/**
 * The next value at or after `at` in `bytes` (latin1); undefined: only white space is left. Returns what is wrong
 * with it as json.Decoder says it, with the offset behind the byte that is wrong.
 */
export function scanGoJsonValue(bytes: string, at: number): ScannedValue | string | undefined {
  if (at === 0 && isShortJson(bytes))
    return { start: bytes.length - bytes.trimStart().length, end: bytes.trimEnd().length };
  const scanner = new Scanner(bytes, at);
  try {
    return scanner.scanOne();
  } catch (error) {
    if (!(error instanceof JsonProblem)) throw error;
    if (scanner.ended) return 'unexpected EOF';
    return `${error.message} at offset ${scanner.position + 1}`;
  }
}

/** What a string may contain without an escape. */
const plainCharacters = /[ !#-[\]-\uffff]*/y;

class Scanner {
  private readonly bytes: string;
  private at = 0;
  /** The brackets that close the open containers, innermost last. */
  private readonly open: ('}' | ']')[] = [];

  constructor(bytes: string, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  get position(): number {
    return this.at;
  }

  get ended(): boolean {
    return this.at >= this.bytes.length;
  }

  scanOne(): ScannedValue | undefined {
    this.skipSpace();
    if (this.ended) return undefined;
    const start = this.at;
    this.value();
    while (this.open.length > 0) this.afterValue();
    return { start, end: this.at };
  }

  scan(): void {
    this.value();
    while (this.open.length > 0) this.afterValue();
    this.skipSpace();
    if (this.at < this.bytes.length) this.fail('after top-level value');
  }

  /** One scalar, or the opening of containers up to the first scalar or the first empty one. */
  private value(): void {
    for (;;) {
      const char = this.first();
      if (char !== '{' && char !== '[') {
        this.scalar(char);
        return;
      }
      this.at++;
      this.open.push(char === '{' ? '}' : ']');
      if (this.open.length > DEPTH_MAX) throw new JsonProblem('exceeded max depth');
      if (this.first() === this.open.at(-1)) {
        this.at++;
        this.open.pop();
        return;
      }
      if (char === '{') this.key();
    }
  }

  /** What may follow a value inside a container. */
  private afterValue(): void {
    const char = this.first();
    const close = this.open.at(-1);
    if (char === close) {
      this.at++;
      this.open.pop();
      return;
    }
    const inObject = close === '}';
    if (char !== ',') this.fail(inObject ? 'after object key:value pair' : 'after array element');
    this.at++;
    if (inObject) this.key();
    this.value();
  }

  private key(): void {
    if (this.first() !== '"') this.fail('looking for beginning of object key string');
    this.string();
    if (this.first() !== ':') this.fail('after object key');
    this.at++;
  }

  private scalar(char: string): void {
    if (char === '"') this.string();
    else if (char === '-' || isDigit(char)) this.number();
    else if (char === 't') this.literal('true');
    else if (char === 'f') this.literal('false');
    else if (char === 'n') this.literal('null');
    else this.fail('looking for beginning of value');
  }

  private literal(word: string): void {
    for (const expected of word) {
      if (this.hereOrSpace() !== expected)
        this.fail(`in literal ${word} (expecting '${expected}')`);
      this.at++;
    }
  }

  private number(): void {
    if (this.bytes[this.at] === '-') this.at++;
    if (this.hereOrSpace() === '0') this.at++;
    else this.digits('in numeric literal');
    if (this.bytes[this.at] === '.') {
      this.at++;
      this.digits('after decimal point in numeric literal');
    }
    if (this.bytes[this.at]?.toLowerCase() !== 'e') return;
    this.at++;
    if ('+-'.includes(this.hereOrSpace())) this.at++;
    this.digits('in exponent of numeric literal');
  }

  private digits(where: string): void {
    if (!isDigit(this.hereOrSpace())) this.fail(where);
    while (isDigit(this.bytes[this.at] ?? '')) this.at++;
  }

  private string(): void {
    this.at++;
    for (;;) {
      plainCharacters.lastIndex = this.at;
      plainCharacters.test(this.bytes);
      this.at = plainCharacters.lastIndex;
      const char = this.here();
      if (char < ' ') this.fail('in string literal');
      this.at++;
      if (char === '"') return;
      if (char === '\\') this.escape();
    }
  }

  private escape(): void {
    const letter = this.hereOrSpace();
    if (!'bfnrt\\/"u'.includes(letter)) this.fail('in string escape code');
    this.at++;
    if (letter !== 'u') return;
    for (let i = 0; i < 4; i++) {
      if (!/[0-9a-fA-F]/.test(this.hereOrSpace())) this.fail('in \\u hexadecimal character escape');
      this.at++;
    }
  }

  private skipSpace(): void {
    while (' \t\r\n'.includes(this.bytes[this.at] ?? 'x')) this.at++;
  }

  /** The next byte that is not white space. */
  private first(): string {
    this.skipSpace();
    return this.here();
  }

  private here(): string {
    const char = this.bytes[this.at];
    if (char === undefined) throw new JsonProblem('unexpected end of JSON input');
    return char;
  }

  /** Go ends a text with a space: inside of a word, a number or an escape that is what is wrong. */
  private hereOrSpace(): string {
    return this.bytes[this.at] ?? ' ';
  }

  private fail(where: string): never {
    throw new JsonProblem(
      `invalid character ${quoteCharacter(this.bytes.slice(this.at, this.at + 4) || ' ')} ${where}`,
    );
  }
}

function isDigit(char: string): boolean {
  return char >= '0' && char <= '9' && char.length === 1;
}

/** The first character of these bytes in Go's single quotes, or the first byte if they begin with none. */
function quoteCharacter(latin1: string): string {
  const [first = ''] = latin1;
  if (first === "'") return "'\\''";
  if (first === '"') return "'\"'";
  const bytes = Buffer.from(latin1, 'latin1');
  const size = [1, 2, 3, 4].find((count) => isUtf8(bytes.subarray(0, count))) ?? 1;
  return `'${goQuote(bytes.subarray(0, size)).slice(1, -1)}'`;
}
