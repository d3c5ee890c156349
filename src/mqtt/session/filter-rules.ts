/** Which filters a session may have: permissions and limits. What is refused is logged. */

import { clientMaySubscribe } from '../../auth/permissions.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { printable, quoteSubject } from '../../client/quote-subject.ts';
import { tokenCount } from '../../subject/tokens.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { Channel } from '../channel.ts';
import { maxAckPending } from '../mqtt-host.ts';
import { prefixes } from '../stored/names.ts';
import {
  type Filter,
  type FilterPart,
  isInternal,
  keyOf,
  needsConsumer,
  partsOf,
} from './filter.ts';
import type { SessionRecord } from './record.ts';
import type { Sessions } from './sessions.ts';

/** What the filters may take in the record, which is one message. */
const bytesMax = 512 * 1024;
/** All consumers of a session together may have as many messages pending as there are packet identifiers. */
const pendingMax = 0xffff;

const consumersOf = (filter?: Filter): number =>
  filter && needsConsumer(filter) ? partsOf(filter).length : 0;
const subsOf = (filter?: Filter): number =>
  filter ? partsOf(filter).length + consumersOf(filter) : 0;
const bytesOf = (filter?: Filter): number =>
  filter ? keyOf(filter).length + 32 + 320 * consumersOf(filter) : 0;

export class FilterRules {
  private readonly channel: Channel;
  private readonly sessions: Sessions;
  private readonly record: SessionRecord;
  private bytes = 0;
  private consumers = 0;

  constructor(channel: Channel, sessions: Sessions, record: SessionRecord) {
    this.channel = channel;
    this.sessions = sessions;
    this.record = record;
    for (const filter of record.filters.values()) this.count(filter, undefined);
  }

  /** `filter` has taken the place of `before`. */
  count(filter: Filter | undefined, before: Filter | undefined): void {
    this.bytes += bytesOf(filter) - bytesOf(before);
    this.consumers += consumersOf(filter) - consumersOf(before);
  }

  granted(qos: number): number {
    const { connection, host } = this.channel;
    if (qos < 2 || !host.options.mqtt.downgradeQoS2Subscribe) return qos;
    host.logger.warn(`${connection.label} - Downgrading subscription QoS2 to QoS1, as configured`);
    return 1;
  }

  isPermitted(filter: Filter): boolean {
    const { connection, host } = this.channel;
    const tokensMax = host.options.maxSubTokens || Number.POSITIVE_INFINITY;
    const refused = partsOf(filter).find(
      (part) =>
        isInternal(part) ||
        this.isClosedTo(part, filter) ||
        tokenCount(part.subject) > tokensMax ||
        !clientMaySubscribe(connection.permissions, part.subject, part.group),
    );
    if (refused === undefined) return true;
    connection.logError(
      `Subscription Violation - Subject ${quoteSubject(refused.subject)}, SID ${printable(utf8FromLatin1(refused.sid))}`,
    );
    return false;
  }

  /** The inbox of another client; or the subjects on which consumers deliver, which only a deny rule closes. */
  private isClosedTo({ subject }: FilterPart, filter: Filter): boolean {
    const { hash } = this.record;
    const isDenied = (prefix: string): boolean =>
      this.channel.connection.permissions?.deniesSubscribe(prefix + hash) === true;
    const owner = subject.startsWith('_INBOX.') ? subject.split('.', 2)[1]! : hash;
    if (owner !== hash && this.sessions.hasInbox(owner)) return true;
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
    const {
      connection: { maxSubs, subs },
      host,
    } = this.channel;
    if (maxSubs >= 0 && subs.size + subsOf(filter) - subsOf(before) > maxSubs)
      return protocolErrors.maxSubscriptions.text;
    if (this.bytes + bytesOf(filter) - bytesOf(before) > bytesMax)
      return `the filters of a session may have ${bytesMax} bytes together: use wildcards`;
    const added = consumersOf(filter) - consumersOf(before);
    const releases = filter.qos === 2 || this.record.releases !== undefined ? 1 : 0;
    if (
      added <= 0 ||
      (this.consumers + added + releases) * maxAckPending(host.options) <= pendingMax
    )
      return undefined;
    return `max_ack_pending for all consumers of the session would exceed the limit of ${pendingMax}: lower it`;
  }
}
