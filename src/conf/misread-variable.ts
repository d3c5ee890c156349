/**
 * As in nats-server, the content of an environment variable is parsed like a value in the file. So `Xk;p7=Lq` is read as `Xk`.
 * That meaning has to stay, because data may be encrypted with it. This file notices when it differs from the content.
 */
import type { ConfMap, ConfNode, MisreadVariable } from './node.ts';

/** One whole string in any of the language's quotes. Whoever writes these also means their escapes. */
const quoted = /^(?:"(?:[^"\\]|\\.)*"|'[^']*'|\(\n.*\n\))$/s;

const urlWithLogin = /:\/\/.*@/;

/** `parsed` is everything that the parser has found in `content`, and `node` is the value that counts. */
export function misreadVariable(
  name: string,
  content: string,
  parsed: ConfMap,
  node: ConfNode,
): MisreadVariable | undefined {
  const { value } = node;
  const hasLogin = urlWithLogin.test(content);
  if (parsed.entries.size > 1) return { name, how: 'cut', hasLogin };
  if (typeof value !== 'string' || content.trim() === node.variable) return node.misread;
  // Node puts this character in the place of bytes that are not UTF-8.
  if (content.includes('\ufffd')) return { name, how: 'changed', hasLogin };
  // A variable that was filled from a file often ends with a line break, which nobody means.
  if (value === content.replace(/[\r\n]+$/, '') || quoted.test(content.trim())) return undefined;
  return { name, how: content.includes(value) ? 'cut' : 'changed', hasLogin };
}

/** Whether a variable looks like a secret by itself. It may reach its option through another variable of the file. */
export function looksSecret(name: string, content: string): boolean {
  return /pass|pwd?\b|secret|token|key|seed/i.test(name) || urlWithLogin.test(content);
}
