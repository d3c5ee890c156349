/**
 * Hot: a direct get by sequence, for a user who may not read the whole stream. If this server has a replica that answers, that replica
 * checks the message before it responds. The request goes to nobody else, so a denied message is never sent. Budget: no more than an
 * ordinary direct get. Guarded by the bench row "direct get by sequence" with denials.
 */
import type { Account } from '../account/account.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import type { DirectGet, ReadCheck } from '../jetstream/stream/direct/direct-get.ts';
import { roles, type Subscription, scopes } from '../subject/subscription.ts';
import { systemQueue } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { hasPrefix } from './subject-set.ts';

const bodyPrefix = Buffer.from('{"seq":');
const closingBrace = 0x7d;
const zero = 0x30;
const digitsMax = 15;

/** The sequence in a body of the form `{"seq":7}`, as all official clients write it. 0 for any other body. */
export function sequenceIn(msg: InboundMsg): number {
  const { buffer } = msg;
  const start = msg.payloadStart + Math.max(0, msg.headerSize);
  const [first, brace] = [start + bodyPrefix.length, msg.end - 3];
  if (!hasPrefix(buffer, start, brace, bodyPrefix) || buffer[brace] !== closingBrace) return 0;
  if (buffer[first] === zero || brace - first > digitsMax) return 0;
  let sequence = 0;
  for (let at = first; at < brace; at++) {
    const digit = buffer[at]! - zero;
    if (digit < 0 || digit > 9) return 0;
    sequence = 10 * sequence + digit;
  }
  return sequence;
}

/** For a message that has a `sequenceIn` it. False: it has to take the usual way, and its response must be reviewed. */
export function getLocally(
  deliverer: Deliverer,
  account: Account,
  msg: InboundMsg,
  check: ReadCheck,
): boolean {
  // Headers can ask for a trace or an API level, a handover holds requests, and a test may want to see them.
  if (msg.headerSize > 0 || !msg.hasReply || deliverer.holds?.isActive || deliverer.isTapped)
    return false;
  const replica = replicaFor(account, msg);
  if (replica === undefined) return false;
  replica.delivered++;
  (replica.service as DirectGet).getChecked(sequenceIn(msg), msg.reply(), check);
  return true;
}

/** Undefined also if a client of this server listens on the subject, because it must get the request too. */
function replicaFor({ sublist }: Account, msg: InboundMsg): Subscription | undefined {
  const { plain, groups } = sublist.match(msg.buffer, msg.subjectStart, msg.subjectEnd);
  if (groups.length !== 1 || groups[0]!.name !== systemQueue) return undefined;
  return plain.subs.some(isOfClient) ? undefined : groups[0]!.members.subs.find(isServingReplica);
}

const isOfClient = ({ role }: Subscription): boolean =>
  role === roles.client || role === roles.imported;

const isServingReplica = ({ role, service, scope }: Subscription): boolean =>
  role === roles.internal && service !== null && scope !== scopes.here;
