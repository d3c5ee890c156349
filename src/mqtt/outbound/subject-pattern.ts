/** Hot: whether a subject matches a part of a filter. Budget: no allocation. Guarded by the bench rows of QoS 1. */

import { splitTokens } from '../../subject/tokens.ts';
import type { Span } from '../wire/span.ts';
import { literalTokens } from '../wire/topic.ts';

const dot = 0x2e;
const meanings = new Map(Object.entries(literalTokens).map(([meant, token]) => [token, meant]));

export class SubjectPattern {
  /** Empty: any token. */
  private readonly tokens: string[];
  /** One or more tokens follow. */
  private readonly isOpen: boolean;

  constructor(pattern: string) {
    const tokens = splitTokens(pattern);
    this.isOpen = tokens.at(-1) === '>';
    this.tokens = tokens
      .slice(0, this.isOpen ? -1 : undefined)
      .map((token) => (token === '*' ? '' : (meanings.get(token) ?? token)));
  }

  matches({ buffer, start, end }: Span): boolean {
    let at = start;
    for (const token of this.tokens) {
      if (at >= end) return false;
      if (token === '') while (at < end && buffer[at] !== dot) at++;
      for (let i = 0; i < token.length; i++)
        if (at === end || buffer[at++] !== token.charCodeAt(i)) return false;
      if (at < end && buffer[at] !== dot) return false;
      at++;
    }
    return this.isOpen ? at < end : at > end;
  }
}
