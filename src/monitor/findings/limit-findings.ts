/** Findings about resources that are about to run out: storage, connections, or the validity of a certificate or JWT. */
import type { EndFacts, LimitFacts, ServerFacts } from '../survey/facts.ts';
import { noticeMs } from '../survey/own-ends.ts';
import { type Finding, finding } from './finding.ts';
import { digits, sizeText, spanText } from './wording.ts';

const fullShare = 0.9;
/** This applies however small the store is. */
const freeBytesMin = 128 * 2 ** 20;

const renewals = new Map([
  ['operator', 'put it into the configuration, and reload the servers'],
  ['account', 'and push it to the servers, or put it into resolver_preload and reload them'],
  ['user', 'and give it to its clients'],
]);

/** If several servers report the same account, the first one counts. */
export function nearLimits(servers: ReadonlyMap<string, ServerFacts>): Iterable<Finding> {
  const found = new Map<string, Finding>();
  for (const [server, { limits }] of servers) {
    for (const limit of limits.filter(isNear)) {
      const key = JSON.stringify([limit.name, limit.account || [server]]);
      if (!found.has(key)) found.set(key, nearLimit(server, limit));
    }
  }
  return found.values();
}

/** If several servers report the same JWT, the first one counts. */
export function nearEnds(servers: ReadonlyMap<string, ServerFacts>): Iterable<Finding> {
  const found = new Map<string, Finding>();
  for (const [server, { ends: all, nowMs }] of servers) {
    for (const end of all.filter((one) => endsSoon(one, nowMs))) {
      const key = JSON.stringify([end.kind, end.name, end.kind === 'certificate' && server]);
      if (!found.has(key)) found.set(key, ends(server, end, nowMs));
    }
  }
  return found.values();
}

function isNear({ name, used, max }: LimitFacts): boolean {
  return (name === 'disk' && max - used < freeBytesMin) || (max > 0 && used >= max * fullShare);
}

function nearLimit(server: string, { name, account, used, max }: LimitFacts): Finding {
  if (name === 'disk') {
    const cause = `The disk of ${server} has ${sizeText(Math.max(0, max - used))} of free space, and its streams use ${sizeText(used)}.`;
    const remedy =
      'Enlarge the disk, or remove messages; never delete files in the store directory.';
    return finding('server_near_limit', { server }, cause, remedy);
  }
  const isCount = name === 'max_connections';
  const text = isCount ? digits : sizeText;
  const use = `uses ${Math.floor((used * 100) / max)} % of its ${name}: ${text(used)} of ${text(max)}`;
  const remedy = `Raise the limit, or ${isCount ? 'look for clients that leak connections' : 'remove messages and give the streams a max_bytes or max_age'}.`;
  return account === ''
    ? finding('server_near_limit', { server }, `The server ${server} ${use}.`, remedy)
    : finding('account_near_limit', { account }, `The account ${account} ${use}.`, remedy);
}

/** A certificate or JWT that is renewed every few days is not near its end all its life. */
function endsSoon({ issuedMs, endMs }: EndFacts, nowMs: number): boolean {
  return endMs - nowMs < Math.min(noticeMs, (endMs - issuedMs) / 4);
}

function ends(server: string, { kind, name, endMs }: EndFacts, nowMs: number): Finding {
  const when =
    endMs > nowMs
      ? `expires in ${spanText(endMs - nowMs)}`
      : `expired ${spanText(nowMs - endMs)} ago`;
  if (kind === 'certificate') {
    const isOver = endMs <= nowMs;
    return finding(
      isOver ? 'certificate_expired' : 'certificate_ends',
      { server },
      `The TLS certificate of ${server} for ${name} ${when}${isOver ? ', so new connections fail' : ''}.`,
      'Renew the certificate, and reload the server.',
    );
  }
  const remedy = `Issue a new JWT, ${renewals.get(kind) ?? 'and replace the old one'}.`;
  return finding('jwt_ends', {}, `The JWT of the ${kind} ${name} ${when}.`, remedy);
}
