/** Where recorders and losses see the messages of all servers of a test. */
import type { Account } from '../../account/account.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { Deliverer } from '../../deliver/deliver.ts';
import type { MatchResult } from '../../subject/match-result.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';

export interface Sighting {
  readonly account: Account;
  /** It lives only as long as the call. */
  readonly msg: InboundMsg;
  /** A client has published it, here or behind a leaf node. */
  readonly isFromClient: boolean;
  /** This server has made it, and it is not the delivery of a consumer. */
  readonly isFromServer: boolean;
  /** A rule is going to lose the reply to it, so other rules take another request. */
  isChosen?: boolean;
}

export interface TrafficRule {
  /** Sees every message, also one that is lost. */
  see?(sighting: Sighting): void;
  /** True: the message is lost. */
  drops?(sighting: Sighting): boolean;
  /** Says what the rule has lost, if anything. */
  fault?(): string | undefined;
  /** The message has reached nobody. */
  onUnheard?(sighting: Sighting): void;
}

export class Traffic {
  readonly rules = new Set<TrafficRule>();
  /** The number of messages that clients have published. */
  published = 0;

  /** `deliver` returns the number of receivers. */
  pass(sighting: Sighting, deliver: () => number): number {
    const rules = [...this.rules];
    for (const rule of rules) rule.see?.(sighting);
    // It counts as received, because the sender would otherwise be told that there are no responders.
    if (rules.some((rule) => rule.drops?.(sighting))) return 1;
    const count = deliver();
    if (count === 0) for (const rule of rules) rule.onUnheard?.(sighting);
    return count;
  }
}

/** A subclass, so that the publish path of a production server has no test for rules. */
export function tappedDeliverer(traffic: Traffic): typeof Deliverer {
  return class extends Deliverer {
    override get isTapped(): boolean {
      return traffic.rules.size > 0;
    }

    override reaches(matched: MatchResult): boolean {
      return traffic.rules.size > 0 || super.reaches(matched);
    }

    override deliver(
      from: Connection | null,
      account: Account,
      matched: MatchResult,
      msg: InboundMsg,
    ): number {
      const isFromClient =
        from?.kind === connectionKinds.client || from?.kind === connectionKinds.leaf;
      if (isFromClient && this.reaches(matched)) traffic.published++;
      if (traffic.rules.size === 0) return super.deliver(from, account, matched, msg);
      // A request to an imported service passes twice, and only the first time is it the client's own.
      const sighting = {
        account,
        msg,
        isFromClient: isFromClient && from.account === account,
        isFromServer: from === null && msg.destination() === msg.subject(),
      };
      return traffic.pass(sighting, () => super.deliver(from, account, matched, msg));
    }
  };
}
