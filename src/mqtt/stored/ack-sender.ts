/**
 * Hot: acknowledgements to consumers. Their subjects differ only in numbers, so the cache of routes never has them,
 * and matching would be a tenth of the work. While a consumer alone listens to its acknowledgements, the route of the
 * last one is used again. Guarded by the bench rows of QoS 1.
 */

import type { Account } from '../../account/account.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { MatchResult } from '../../subject/match-result.ts';
import { msgWriter, nothing } from '../message/msg-writer.ts';

export class AckSender {
  private readonly deliverer: Deliverer;
  private readonly account: Account;
  private matched: MatchResult | undefined = undefined;
  private consumer = '';
  /** Of the account's subscriptions, when the route was found. */
  private changes = 0;

  constructor(deliverer: Deliverer, account: Account) {
    this.deliverer = deliverer;
    this.account = account;
  }

  send(consumer: string, subject: string): void {
    const { account } = this;
    const { sublist } = account;
    const msg = msgWriter.begin(subject.length).text(subject).endSubject().end(nothing, nothing);
    const changes = sublist.inserts + sublist.removes;
    if (
      !this.matched?.isScratch ||
      this.matched.size !== 1 ||
      consumer !== this.consumer ||
      changes !== this.changes
    ) {
      if (this.matched !== undefined) sublist.release(this.matched);
      this.matched = sublist.matchUncached(msg.buffer, msg.subjectStart, msg.subjectEnd);
      this.consumer = consumer;
      this.changes = changes;
    }
    this.deliverer.deliver(null, account, this.matched, msg);
  }
}
