import { hash } from 'node:crypto';
import { base62Digits as digits } from './base62.ts';

/** Eight digits of base 62 that stand for a name (of a server, an account, a consumer) among others, as in nats-server. */
export function nameHash(name: string): string {
  const bytes = hash('sha256', name, 'binary');
  let text = '';
  for (let i = 0; i < 8; i++) text += digits[bytes.charCodeAt(i) % 62];
  return text;
}
