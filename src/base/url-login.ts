/**
 * Handles the user and password of a hand-written URL that may be malformed: redacts them, and explains why they
 * cannot be parsed.
 */
import { TextEncoder } from 'node:util';

/**
 * Matches everything up to the last `@`, because a text that does not parse as a URL may still contain a password.
 */
const login = /^([A-Za-z][\w+.-]*:)?(\/\/)?(.*)@/s;

/** The text without its user and password. */
export function withoutLogin(text: string): string {
  return text.replace(login, '$1$2[REDACTED]@');
}

/** The characters that Go allows in a user or password (RFC 3986, 3.2.1), and `%` with two digits. */
const allowed = /%[0-9A-Fa-f]{2}|[A-Za-z0-9\-._:~!$&'()*+,;=@]/g;

/**
 * Describes an invalid character in a user or password without showing either: `… a character that must be written
 * as %23`. Undefined if they are valid or absent.
 */
export function loginProblem(text: string): string | undefined {
  const wrong = login.exec(text)?.[3]?.replace(allowed, '') ?? '';
  if (wrong === '') return undefined;
  const escapes = [...new Set([...wrong].map(escaped))];
  const characters = escapes.length === 1 ? 'a character' : 'characters';
  return `the user or password in the URL has ${characters} that must be written as ${escapes.join(', ')}`;
}

function escaped(char: string): string {
  const bytes = [...new TextEncoder().encode(char)];
  return bytes.map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('');
}
