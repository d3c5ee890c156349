/** JetStream only searches forwards. To go backwards, ranges of sequences are read whose width follows the density of the matches. */
import { messagesFrom } from './jetstream-api.ts';
import type { Message } from './message.ts';

/** A range with more matches is narrowed, so that few messages are held and few are read in vain. */
const matchesMax = 32;

/** The whole messages from `last` down to `first`. */
export async function* messagesBackwards(
  stream: string,
  first: number,
  last: number,
  filter: string,
): AsyncGenerator<Message> {
  for (let [end, width] = [last, matchesMax]; end >= first;) {
    const start = Math.max(first, end - width + 1);
    const matches = await matchesBetween(stream, start, end, filter);
    if (matches.length > matchesMax) {
      width = Math.ceil((end - start + 1) / 2);
      continue;
    }
    yield* matches.reverse();
    end = start - 1;
    if (matches.length <= matchesMax / 2) width *= 2;
  }
}

/** It stops at one more than `matchesMax`. */
async function matchesBetween(stream: string, start: number, end: number, filter: string) {
  const matches: Message[] = [];
  for await (const message of messagesFrom(stream, start, filter, Number.POSITIVE_INFINITY)) {
    if (message.sequence > end) break;
    if (matches.push(message) > matchesMax || message.sequence === end) break;
  }
  return matches;
}
