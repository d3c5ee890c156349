/**
 * The permissions of a leaf node connection, seen from this server. They cover messages and subscriptions that go to
 * the other end (`outgoing`), and subscriptions that we announce there, for which messages come in (`interest`). Both
 * ends apply the permissions of the leaf node's user, and their own deny lists.
 *
 * Unlike for a client, a subscription that is wider than allowed is announced: each message is checked instead. A
 * response that names its way to another cluster (deliver/reply-way.ts) is checked without that prefix.
 */
import { type Pattern, PatternSet } from '../../auth/pattern-set.ts';
import { DeliveryFilter, InvalidPermission, parseSubjectQueue } from '../../auth/permissions.ts';
import { startBehindWays, wayPrefix } from '../../deliver/reply-way.ts';
import { subjectsCollide } from '../../subject/match.ts';
import type { SubscriptionFilter } from '../../subject/subscription.ts';
import { hasWildcard } from '../../subject/tokens.ts';

export interface BorderRule {
  /** Undefined: everything. */
  readonly allow?: readonly string[] | undefined;
  readonly deny?: readonly string[] | undefined;
}

/** Filters kept for reuse; they differ by queue name, which the other end chooses. */
const filtersMax = 64;

/** Checks the subject on which a message will be delivered in the end. */
class BorderFilter extends DeliveryFilter {
  override denies(subject: string): boolean {
    if (!subject.startsWith(wayPrefix)) return super.denies(subject);
    const start = startBehindWays(Buffer.from(subject, 'latin1'), 0, subject.length);
    return super.denies(subject.slice(start));
  }
}

/** The rules of one direction. Entries are ordinary text, perhaps with a queue. Invalid subjects are left out. */
class Rules {
  private readonly allow: PatternSet | undefined;
  private readonly deny: PatternSet;
  private readonly filters = new Map<string, DeliveryFilter>();

  constructor({ allow, deny }: BorderRule) {
    this.allow = allow && new PatternSet(patternsOf(allow));
    this.deny = new PatternSet(patternsOf(deny ?? []));
  }

  /** May there be interest in this subject, at least in a part of it? */
  admits(subject: string): boolean {
    const { allow, deny } = this;
    if (allow !== undefined && !allow.match(subject).plain) {
      const overlaps = ({ subject: allowed, queue }: Pattern): boolean =>
        queue === '' && subjectsCollide(allowed, subject);
      if (!hasWildcard(subject) || !allow.patterns.some(overlaps)) return false;
    }
    return !deny.match(subject, true).plain;
  }

  /** The filter for messages that must not be delivered to a subscription; null if none needs a check. */
  filterFor(subject: string, queue: string): SubscriptionFilter | null {
    const { allow, deny } = this;
    const getsResponses = subjectsCollide(`${wayPrefix}>`, subject);
    const concerned = deny.patterns.some(
      (denied) => getsResponses || subjectsCollide(denied.subject, subject),
    );
    if (allow === undefined && !concerned) return null;
    const known = this.filters.get(queue);
    if (known !== undefined) return known;
    const filter = new BorderFilter(allow, deny, queue);
    if (this.filters.size < filtersMax) this.filters.set(queue, filter);
    return filter;
  }
}

export class LeafPermissions {
  readonly outgoing: Rules;
  readonly interest: Rules;
  private readonly rules: { readonly outgoing: BorderRule; readonly interest: BorderRule };

  constructor(outgoing: BorderRule = {}, interest: BorderRule = {}) {
    this.rules = { outgoing, interest };
    this.outgoing = new Rules(outgoing);
    this.interest = new Rules(interest);
  }

  /** Returns a copy that also denies these subjects. */
  without(outgoing: readonly string[], interest: readonly string[]): LeafPermissions {
    const { rules } = this;
    return new LeafPermissions(
      { ...rules.outgoing, deny: [...(rules.outgoing.deny ?? []), ...outgoing] },
      { ...rules.interest, deny: [...(rules.interest.deny ?? []), ...interest] },
    );
  }

  /** The rule for incoming messages. Entries with a queue do not apply to a message. */
  get incoming(): BorderRule {
    const { allow, deny = [] } = this.rules.interest;
    const plain = (entries: readonly string[]): string[] =>
      patternsOf(entries).flatMap(({ subject, queue }) => (queue === '' ? [textOf(subject)] : []));
    return { allow: allow && plain(allow), deny: plain(deny) };
  }
}

function patternsOf(entries: readonly string[]): Pattern[] {
  return entries.flatMap((entry) => {
    try {
      return [parseSubjectQueue(entry)];
    } catch (error) {
      if (!(error instanceof InvalidPermission)) throw error;
      return [];
    }
  });
}

/** Permissions are given as text, patterns are subjects of the wire. */
function textOf(subject: string): string {
  return Buffer.from(subject, 'latin1').toString('utf8');
}
