/** Which filters a session may have: permissions and limits. What is refused is logged. */

import { clientMaySubscribe } from '../../auth/permissions.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { printable, quoteSubject } from '../../client/quote-subject.ts';
import { tokenCount } from '../../subject/tokens.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { Channel } from '../channel.ts';
import type { JsClient } from '../stored/js-client.ts';
import { prefixes } from '../stored/names.ts';
import { type Filter, isInternal, keyOf, needsConsumer, partsOf } from './filter.ts';
import type { SessionRecord } from './record.ts';

/** What the filters may take in the record, which is one message. One that goes to another domain has to fit `max_payload`. */
const bytesMax = { here: 4 * 1024 * 1024, elsewhere: 512 * 1024 };

/** What they may take in memory. */
const memoryMax = 32 * 1024 * 1024;
/** Measured: a subscription with its nodes in the sublist and its entries in the session. test/mqtt/memory.slow.test.ts checks it. */
const subscriptionBytes = 950;

const consumersOf = (filter?: Filter): number =>
  filter && needsConsumer(filter) ? partsOf(filter).length : 0;
const subsOf = (filter?: Filter): number =>
  filter ? partsOf(filter).length + consumersOf(filter) : 0;
const bytesOf = (filter?: Filter): number =>
  filter ? keyOf(filter).length + 32 + 320 * consumersOf(filter) : 0;

const memoryOf = (filter?: Filter): number =>
  filter ? subsOf(filter) * (subscriptionBytes + 2 * keyOf(filter).length) : 0;

/** The hash in `_INBOX/<hash>/…`. */
export const inboxOwnerOf = (subject: string): string | undefined =>
  subject.startsWith('_INBOX.') ? subject.split('.', 2)[1] : undefined;

export class FilterRules {
  private readonly channel: Channel;
  private readonly record: SessionRecord;
  private bytes = 0;
  private memory = 0;
  private readonly bytesMax: number;

  constructor(channel: Channel, js: JsClient, record: SessionRecord) {
    this.channel = channel;
    const isElsewhere = js.domain !== js.host.options.jetstream.domain;
    this.bytesMax = isElsewhere ? bytesMax.elsewhere : bytesMax.here;
    this.record = record;
    for (const filter of record.filters.values()) this.count(filter, undefined);
  }

  /** `filter` has taken the place of `before`. */
  count(filter: Filter | undefined, before: Filter | undefined): void {
    this.bytes += bytesOf(filter) - bytesOf(before);
    this.memory += memoryOf(filter) - memoryOf(before);
  }

  granted(qos: number): number {
    const { connection, host } = this.channel;
    if (qos < 2 || !host.options.mqtt.downgradeQoS2Subscribe) return qos;
    host.logger.warn(`${connection.label} - Downgrading subscription QoS2 to QoS1, as configured`);
    return 1;
  }

  /** `inboxes`: the hashes of other clients that have one. */
  isPermitted(filter: Filter, inboxes: ReadonlySet<string>): boolean {
    const { connection, host } = this.channel;
    const tokensMax = host.options.maxSubTokens || Number.POSITIVE_INFINITY;
    const refused = partsOf(filter).find(
      (part) =>
        isInternal(part) ||
        inboxes.has(inboxOwnerOf(part.subject) ?? '') ||
        this.deniesDeliveries(filter) ||
        tokenCount(part.subject) > tokensMax ||
        !clientMaySubscribe(connection.permissions, part.subject, part.group),
    );
    if (refused === undefined) return true;
    connection.logError(
      `Subscription Violation - Subject ${quoteSubject(refused.subject)}, SID ${printable(utf8FromLatin1(refused.sid))}`,
    );
    return false;
  }

  /** Only a deny rule closes the subjects on which consumers deliver. */
  private deniesDeliveries(filter: Filter): boolean {
    const { hash } = this.record;
    const isDenied = (prefix: string): boolean =>
      this.channel.connection.permissions?.deniesSubscribe(prefix + hash) === true;
    return (
      (needsConsumer(filter) && isDenied(prefixes.deliveries)) ||
      (filter.qos === 2 && isDenied(prefixes.releaseDeliveries))
    );
  }

  hasCapacity(filter: Filter, before: Filter | undefined): boolean {
    const limit = this.exceeded(filter, before);
    if (limit !== undefined)
      this.channel.connection.logError(
        `Unable to create subscription on ${quoteSubject(filter.subject)}: ${limit}`,
      );
    return limit === undefined;
  }

  private exceeded(filter: Filter, before: Filter | undefined): string | undefined {
    const { maxSubs, subs } = this.channel.connection;
    if (maxSubs >= 0 && subs.size + subsOf(filter) - subsOf(before) > maxSubs)
      return protocolErrors.maxSubscriptions.text;
    // A session that an older version has stored may be above it. It keeps its filters, and may renew them.
    const more = memoryOf(filter) - memoryOf(before);
    if (more > 0 && this.memory + more > memoryMax)
      return `the filters of a session may use at most ${memoryMax} bytes of memory: use wildcards`;
    if (this.bytes + bytesOf(filter) - bytesOf(before) <= this.bytesMax) return undefined;
    return `the filters of a session may have at most ${this.bytesMax} bytes in total: use wildcards`;
  }
}
