import { goQuote } from '../../base/go-quote.ts';
import { placeOf } from '../../conf/replacement.ts';
import { isValidSubject } from '../../subject/validate.ts';
import { ConfigError, UnreadableValue } from '../read/parse-context.ts';
import { readStrings } from '../read/readers.ts';
import type { Options } from '../types.ts';
import type { OptionRow } from './option-row.ts';
import { factsOf } from './row-makers.ts';

/** A header would disturb the protocols that run on these. */
const ofServers = /^\$(?:JS|JSC|NRG|SYS|MQTT)(?:\.|$)/;

const example = 'such as ["chat.>", "orders.>"]';

/** These are valid subjects, but were almost certainly meant as something else. */
function slipOf(subject: string): string | undefined {
  if (/[,;]/.test(subject)) return 'is read as one subject';
  if (/^(?:true|false|on|off|yes|no)$/i.test(subject))
    return 'is read as a subject, not as a switch';
  const isHeaderName = /^(?:(?:x|nats)-[\w-]+|sender(?:-[\w-]+)?)$/i.test(subject);
  return isHeaderName ? 'is read as a subject, not as the name of a header' : undefined;
}

export const senderHeaderRow: OptionRow<Options> = {
  keys: ['sender_header'],
  shape: 'strings',
  ...factsOf({
    doc: 'Messages that clients publish to these subjects get the headers `Sender-Account` and `Sender-User`, which no client can set itself. Only tnatsd has this option.',
    reload: 'hot',
    fields: ['senderHeader'],
    shownBy:
      'test/untrusted/sender.slow.test.ts: the server names the sender on the listed subjects',
  }),
  read(context, node, options) {
    if (typeof node.value === 'boolean') {
      const advice = `list the subjects whose messages get the headers, ${example}, or leave the option out`;
      throw new UnreadableValue(node, 'strings', advice);
    }
    options.senderHeader = readStrings(context, node, 'sender_header') ?? [];
    for (const subject of options.senderHeader) {
      const shown = `sender_header: ${goQuote(subject)}`;
      if (!isValidSubject(subject))
        throw new ConfigError(
          node,
          `${shown} is not a valid subject: the option takes a list of subjects, ${example}`,
        );
      const slip = slipOf(subject);
      if (slip !== undefined)
        context.slips.push(
          `${shown} (${placeOf(node)}) ${slip}: the option takes a list of subjects, ${example}`,
        );
      if (ofServers.test(subject))
        throw new ConfigError(
          node,
          `${shown} belongs to the server; list the subjects of your applications`,
        );
    }
  },
};
