/**
 * Messages of other shapes. One part of a real message is replaced, however deep it lies: in JSON, in a header, in
 * base64, or in a JWT, which is signed again if its key is one of the tests'.
 */
import { KeyPair } from '../../../src/auth/nkeys.ts';
import type { Below } from '../../conformance/chunking.ts';
import { publicKeyOf, seedOf } from '../../conformance/keys.ts';
import { spoil } from '../mutate.ts';

export interface Heard {
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

const oddNumbers = [
  ...['0', '1', '-1', '1.5', '4294967296', '9007199254740991', '9007199254740993'],
  ...['9223372036854775807', '9999999999999999999', '1e30', '1e999', '9'.repeat(400)],
];
const oddTexts = ['', ' ', '*', '>', '.', 'a..b', 'a b', '../x', '__proto__', '\u00e4\u0000'];

/** As JSON texts. */
export const oddValues: readonly string[] = [
  ...['null', 'null', 'null', 'true', '[]', '[null]', '[[]]', '[1]', '["a"]', '{}', '{"a":null}'],
  // Whoever takes it for a text or a number throws.
  ...Array<string>(3).fill('{"toString":1,"valueOf":1}'),
  `${'['.repeat(9000)}${']'.repeat(9000)}`,
  ...oddNumbers,
  ...[...oddTexts, 'a\r\nPING\r\n', 'x'.repeat(70_000)].map((text) => JSON.stringify(text)),
];

const signers = ['operator-o', 'account-a', 'account-sys', 'account-issuer'];
/** Ours sign a hundred times faster than the library's. */
const pairs = new Map(
  signers.map((name) => [name, KeyPair.fromSeedBytes('account', seedOf(name))]),
);
const jwtPattern = /ey[\w-]+\.(ey[\w-]+)\.[\w-]+/;
const hole = '\u0001hole';

export function signedJwt(claims: string, signer: string): string {
  const signed = ['{"typ":"JWT","alg":"ed25519-nkey"}', claims]
    .map((part) => Buffer.from(part).toString('base64url'))
    .join('.');
  return `${signed}.${pairs.get(signer)!.sign(Buffer.from(signed)).toString('base64url')}`;
}

type Place = readonly [owner: Record<string, unknown>, key: string];

function placesIn(owner: unknown, depth = 0): Place[] {
  if (typeof owner !== 'object' || owner === null || depth > 12) return [];
  return Object.entries(owner).flatMap(([key, value]): Place[] => [
    [owner as Place[0], key],
    ...placesIn(value, depth + 1),
  ]);
}

export class Reshaper {
  private readonly below: Below;

  constructor(below: Below) {
    this.below = below;
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  message(real: Heard): Heard {
    const { subject, reply, header } = real;
    const part = this.below(6);
    if (part === 0 && reply !== '') return { ...real, reply: this.reply(reply) };
    if (part <= 2 && header !== undefined) return { ...real, header: this.header(header) };
    if (part >= 3 && /\.\d+\./.test(subject)) return { ...real, subject: this.numbers(subject) };
    return { ...real, payload: this.payload(real.payload) };
  }

  payload(payload: Buffer): Buffer {
    const text = this.text(payload.toString());
    if (text !== undefined) return Buffer.from(text);
    const isBinary = payload.length > 0 && this.below(4) > 0;
    return isBinary ? spoil(payload, this.below) : Buffer.from(this.pick(oddValues));
  }

  /** It still matches its subscription. */
  private numbers(subject: string): string {
    const odd = (digits: string): string =>
      this.below(3) === 0 ? this.pick(oddNumbers).replace('.', '') : digits;
    return subject.replace(/(?<=\.)\d+(?=\.|$)/g, odd);
  }

  /** Undefined: it is neither JSON nor a JWT. */
  private text(text: string): string | undefined {
    const jwt = jwtPattern.exec(text);
    const [, verb, json = ''] = /^([-+]\w+ )(\{.*)/.exec(text) ?? [];
    if (verb !== undefined) return verb + this.json(json);
    if (jwt === null || text.startsWith('{')) return this.json(text);
    const claims = Buffer.from(jwt[1]!, 'base64url').toString();
    const signer = signers.find((name) => claims.includes(`"iss":"${publicKeyOf(name)}"`));
    return text.replace(jwt[0], signedJwt(this.json(claims) ?? '', signer ?? signers[0]!));
  }

  private json(text: string): string | undefined {
    const root = { value: undefined };
    try {
      root.value = text.startsWith('{') ? JSON.parse(text) : undefined;
    } catch {}
    if (root.value === undefined || text.includes('[[[[')) return undefined;
    const places = placesIn(root);
    const nested = places.filter(([owner, key]) => /^ey[\w-]{16}/.test(stringOr(owner[key])));
    const goesIn = nested.length > 0 && this.below(4) > 0;
    const [owner, key] = this.pick(goesIn ? nested : places);
    const inner = goesIn ? this.inner(stringOr(owner[key])) : undefined;
    owner[key] = inner ?? (owner !== root && this.below(8) === 0 ? undefined : hole);
    return JSON.stringify(root.value).replace(JSON.stringify(hole), () => this.pick(oddValues));
  }

  private inner(text: string): string | undefined {
    if (jwtPattern.test(text)) return this.text(text);
    const json = this.json(Buffer.from(text, 'base64').toString());
    return json && Buffer.from(json).toString('base64');
  }

  private header(header: Buffer): Buffer {
    const lines = header.latin1Slice().split('\r\n').slice(0, -2);
    if (lines.length < 2) return header;
    const at = 1 + this.below(lines.length - 1);
    const [, name, value = ''] = /^([^:]*):? *(.*)$/s.exec(lines[at]!)!;
    const odd = this.json(value) ?? this.pick([...oddNumbers, ...oddTexts, ...oddValues]);
    lines[at] = `${name}: ${odd}`;
    return Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1');
  }

  /** Only what a client's protocol line can have. */
  private reply(reply: string): string {
    const tokens = reply.split('.');
    tokens[this.below(tokens.length)] = this.pick([...oddNumbers, '*', '>', '', 'x']);
    return tokens.join('.');
  }
}

const stringOr = (value: unknown): string => (typeof value === 'string' ? value : '');
