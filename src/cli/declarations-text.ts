/** Writes a file of declarations. The keys of objects are fields; those of a Map are names, and stand in quotes. */
import { unicodeEscape } from '../base/escapes.ts';
import type { Json } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';

const step = '  ';

export function declarationsText(file: Json, isJson: boolean): string {
  return `${isJson ? valueText(file, '', true) : memberLines(file, '', false).join('\n')}\n`;
}

function memberLines(members: object, indent: string, isJson: boolean): string[] {
  const areNames = members instanceof Map;
  const entries: [string, unknown][] = areNames ? [...members] : Object.entries(members);
  return entries.map(([key, value]) => {
    const shown = isJson || areNames ? quotedKey(key) : key;
    return `${indent}${shown}: ${valueText(value, indent, isJson)}`;
  });
}

function valueText(value: unknown, indent: string, isJson: boolean): string {
  if (typeof value === 'string') return quoted(value);
  if (typeof value !== 'object' || value === null) return goJson(value);
  const inner = indent + step;
  const between = isJson ? ',\n' : '\n';
  if (!Array.isArray(value))
    return `{\n${memberLines(value, inner, isJson).join(between)}\n${indent}}`;
  const items = value.map((item) => valueText(item, inner, isJson));
  if (value.every((item) => typeof item === 'string')) return `[${items.join(', ')}]`;
  return `[\n${items.map((item) => inner + item).join(between)}\n${indent}]`;
}

/** Outside of declarations a key ends at its first quote, even behind a backslash. */
function quotedKey(key: string): string {
  return `"${quoted(key).slice(1, -1).replaceAll('\\"', '\\u0022')}"`;
}

/** No control character reaches a terminal. */
function quoted(text: string): string {
  return JSON.stringify(text).replace(/\p{Cc}/gu, unicodeEscape);
}
