/** Keys and JWTs from the official Go libraries. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';

const binary = join(projectRoot, '.cache/go-keys');
execFileSync('go', ['build', '-o', binary, '.'], {
  cwd: join(projectRoot, 'test/auth/go-keys'),
  env: { ...process.env, GOTOOLCHAIN: 'go1.27.5' },
});

export interface Pair {
  seed: string;
  key: string;
  id: string;
  algorithm: string;
}

export const go = (
  verb: string,
  first: string,
  second: string,
  input: Uint8Array | string,
): Buffer => execFileSync(binary, [verb, first, second], { input });

let made = 0;

/** `kind` is the first letter of the key. */
export function pair(kind: string, algorithm = '44'): Pair {
  const bytes = createHash('sha256').update(`${made++}`).digest();
  const [seed = '', key = '', id = ''] = go('pair', kind, algorithm, bytes).toString().split(' ');
  return { seed, key, id, algorithm };
}

export const sign = (by: Pair, text: string, context = ''): string =>
  go('sign', by.seed, by.algorithm === 'ed' ? '' : context, text).toString('base64url');

export const issue = (type: string, by: Pair, subject: string, nats = {}, more = {}): string =>
  go(type, by.seed, subject, JSON.stringify({ ...more, nats })).toString();

/** Changes a JWT in ways that the library refuses, and signs it with `by`. */
export function reissue(
  jwt: string,
  by: Pair,
  { claims = {}, nats = {}, header = {} } = {},
): string {
  const [head, body] = jwt
    .split('.', 2)
    .map((part) => JSON.parse(Buffer.from(part, 'base64url').toString()));
  const text = [
    { ...head, ...header },
    { ...body, ...claims, nats: { ...body.nats, ...nats } },
  ]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${text}.${sign(by, text)}`;
}
