/** The language often stumbles far from the cause. This finds the usual causes, and puts them into the hint of the error. */
import { closingNumberAdvice } from './closing-number.ts';
import type { CommaSlip } from './comma-slip.ts';
import { ConfError } from './errors.ts';
import { fenceAdvice, isFence } from './syntax-advice.ts';

/** `bytes` are those of the error's file. Its message, which is nats-server's, stays. */
export function withCause(
  error: ConfError,
  bytes: string,
  commas: readonly CommaSlip[],
): ConfError {
  const { code, message } = error;
  const lines = bytes.split('\n');
  const pasted = code === 'CONF_SYNTAX' ? pastedAdvice(lines) : undefined;
  if (pasted !== undefined) return new ConfError(code, message, error, pasted);
  const comma = commas.find(({ file }) => file === error.file);
  if (comma !== undefined) return new ConfError(code, message, comma, comma.advice);
  if (!message.includes('Expected an array value terminator')) return error;
  const advice = closingNumberAdvice(lines.slice(0, error.line).slice(-2).join('\n'));
  return advice === undefined ? error : new ConfError(code, message, error, advice);
}

/** What was copied with the text. */
function pastedAdvice(lines: readonly string[]): string | undefined {
  const fence = lines.findIndex(isFence) + 1;
  if (fence > 0) return fenceAdvice(fence);
  const control = lines.findIndex((line) => line.includes('\0') || line.includes('\x1b')) + 1;
  if (control === 0) return undefined;
  return `line ${control} has a NUL byte or the color codes of a terminal: remove them`;
}
