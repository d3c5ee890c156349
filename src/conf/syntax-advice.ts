/** What to do about errors of the language, by the beginning of nats-server's text. */
const advice: readonly [RegExp, string][] = [
  [
    /^Expected a(n array| top-level| block-level| map) value.* got '[\p{L}\p{N}]' instead/u,
    'a value with spaces needs quotes',
  ],
  [/^Expected value but found new line/, 'give the key a value, or remove it'],
  [
    /^Invalid escape character/,
    'write a backslash twice inside double quotes, or once inside single quotes',
  ],
  [
    /ISO8601 date|^Floats must|^Expected a digit but/,
    'a string that begins like a number needs quotes',
  ],
  [/^Unexpected EOF/, 'a quote or bracket is not closed'],
];

/** Empty where nats-server's text says all. */
export function syntaxAdvice(text: string): string {
  return advice.find(([pattern]) => pattern.test(text))?.[1] ?? '';
}

/** Does a block of code in Markdown begin or end so? */
export function isFence(line: string): boolean {
  return /^[ \t]*(```|~~~)/.test(line);
}

export function fenceAdvice(line: number): string {
  return `line ${line} is a Markdown fence, which is not part of a configuration`;
}
