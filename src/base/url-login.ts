/*
 * The user and password of a URL that somebody wrote by hand, before anything is known to be right about it: how it
 * may be shown, and what keeps it from being read.
 */
import { TextEncoder } from 'node:util';

/** Everything up to the last `@`: what does not parse as a URL may have a password all the same. */
const login = /^([A-Za-z][\w+.-]*:)?(\/\/)?(.*)@/s;

/** The text without its user and password. */
export function withoutLogin(text: string): string {
  return text.replace(login, '$1$2[REDACTED]@');
}

/** What may stand there, as Go reads it (RFC 3986, 3.2.1), and `%` with two digits. */
const allowed = /%[0-9A-Fa-f]{2}|[A-Za-z0-9\-._:~!$&'()*+,;=@]/g;

/**
 * What is wrong with the characters of a user or password, without showing it:
 * `… a character that must be written as %23`. Undefined where they are fine, or there are none.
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
