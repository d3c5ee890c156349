/** Does anybody still listen on a reply subject, also when it belongs to a requester in another account? */
import type { JsAccount } from '../js-account.ts';

const hopsMax = 10;

export function hasReplyInterest({ account, js }: JsAccount, reply: string): boolean {
  let where = account;
  let subject = reply;
  for (let hops = 0; subject.startsWith('_R_.') && hops < hopsMax; hops++) {
    const response = where.responses.find(subject);
    if (response === undefined) break;
    where = response.account;
    subject = response.to;
  }
  // Who listens in other clusters shows only when a message is sent there.
  if (js.host.deliverer.beyond !== null) return true;
  if (subject.startsWith('_R_.')) return where.sublist.matchString(subject).remoteCount > 0;
  return where.sublist.hasInterest(subject);
}
