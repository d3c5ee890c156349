import type { ConfNode } from '../../conf/node.ts';
import { ConfigError, type ParseContext } from './parse-context.ts';
import { readStrings } from './readers.ts';

/** Reads a list of the origins of web pages. An error begins with `option`. */
export function readOrigins(context: ParseContext, node: ConfNode, option: string): string[] {
  const texts = readStrings(context, node, 'allowed origins') ?? [];
  return texts.map((text) => readOrigin(node, text, option));
}

/** Returns the origin as a browser would send it: in lower case, and without a default port. */
function readOrigin(node: ConfNode, text: string, option: string): string {
  if (text === '*') return text;
  if (/^https?:\/\/[^/?#@*]+\/?$/i.test(text) && URL.canParse(text)) return new URL(text).origin;
  // Apps and browser extensions have schemes of their own, such as capacitor://localhost.
  if (/^(?!https?:)[a-z][a-z\d+.-]*:\/\/[\w.-]+(?::\d+)?\/?$/i.test(text))
    return text.toLowerCase().replace(/\/$/, '');
  throw new ConfigError(
    node,
    `${option}: ${JSON.stringify(text)} is not an origin such as "https://app.example.com", or "*"`,
  );
}
