/** Hot: whether a subject matches a part of a filter. Budget: no allocation. Guarded by the bench rows of QoS 1. */

import { splitTokens } from '../../subject/tokens.ts';
import type { Span } from '../wire/span.ts';
import { literalTokens } from '../wire/topic.ts';

const dot = 0x2e;
const meanings = new Map(Object.entries(literalTokens).map(([meant, token]) => [token, meant]));

export class SubjectPattern {
  /** Each token with a dot behind it; an empty one stands for any. One string, because a list would cost many times its bytes. */
  private readonly tokens: string;
  /** One or more tokens follow. */
  private readonly isOpen: boolean;

  constructor(pattern: string) {
    const tokens = splitTokens(pattern);
    this.isOpen = tokens.at(-1) === '>';
    if (this.isOpen) tokens.pop();
    const meant = tokens.map((token) => (token === '*' ? '' : (meanings.get(token) ?? token)));
    meant.push('');
    this.tokens = meant.join('.');
  }

  matches({ buffer, start, end }: Span): boolean {
    const { tokens } = this;
    let at = start;
    for (let i = 0; i < tokens.length; i++) {
      if (at >= end) return false;
      let code = tokens.charCodeAt(i);
      if (code === dot) while (at < end && buffer[at] !== dot) at++;
      for (; code !== dot; code = tokens.charCodeAt(++i)) {
        if (at === end || buffer[at++] !== code) return false;
      }
      if (at < end && buffer[at] !== dot) return false;
      at++;
    }
    return this.isOpen ? at < end : at > end;
  }
}
