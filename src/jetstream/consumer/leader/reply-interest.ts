/** Does anybody still listen on a reply subject, also when it belongs to a requester in another account? */
import type { AccountContext } from '../../context/account-context.ts';

const hopsMax = 10;

export function hasReplyInterest(
  { account, js }: AccountContext,
  reply: string,
  queue = '',
): boolean {
  let where = account;
  let subject = reply;
  for (let hops = 0; subject.startsWith('_R_.') && hops < hopsMax; hops++) {
    const response = where.responses.find(subject);
    if (response === undefined) break;
    where = response.account;
    subject = response.to;
  }
  const { beyond, nowMs } = js.host.deliverer;
  // A request from another cluster may be here before the subscription for its reply.
  if (beyond?.wants(where, subject, queue) === true || where.waysBack?.find(subject, nowMs))
    return true;
  if (subject.startsWith('_R_.')) return where.sublist.matchString(subject).remoteCount > 0;
  return where.sublist.hasInterest(subject);
}
