import type { Buffer } from 'node:buffer';
import { apiLevel } from '../../base/version.ts';
import { headerValue } from '../../deliver/message-header.ts';

/** The header `Nats-Required-Api-Level` asks for more than this server does, or for nonsense (ADR-44). */
export function requiresHigherApiLevel(header: Buffer | undefined): boolean {
  if (header === undefined) return false;
  const level = headerValue(header, 'Nats-Required-Api-Level');
  if (level === undefined || level === '') return false;
  return !/^[+-]?\d+$/.test(level) || Number(level) > apiLevel;
}
