/** When the certificates of this server end, and the JWTs that it works with. */
import { claimText, shownClaims } from '../../auth/shown-claims.ts';
import type { MonitorContext } from '../context.ts';
import { amountOf } from './bare-facts.ts';
import { type EndFacts, listedMax } from './facts.ts';

/** Nothing is a finding earlier than this before its end. */
export const noticeMs = 14 * 86_400_000;
/** A user whose JWT is for less gets a new one by itself, as from an auth callout. */
const userLifeMsMin = 7 * 86_400_000;
/** JWTs of users that are decoded for one report. */
const userJwtsMax = 256;

/** The earliest first. */
export function endsOf(context: MonitorContext): EndFacts[] {
  return [...certificateEnds(context), ...trustEnds(context), ...userEnds(context)]
    .filter(({ endMs }) => endMs > 0)
    .sort((a, b) => a.endMs - b.endMs)
    .slice(0, listedMax);
}

function* certificateEnds(context: MonitorContext): Generator<EndFacts> {
  for (const { block, option, issuedMs, endMs } of context.certificates?.() ?? []) {
    const name = option === 'ca_file' ? `${block} (ca_file)` : block;
    yield { kind: 'certificate', name, issuedMs, endMs };
  }
}

function* trustEnds(context: MonitorContext): Generator<EndFacts> {
  for (const jwt of context.options.operatorJwts) yield jwtEnd('operator', shownClaims(jwt));
  for (const { name, claims } of context.accounts()) {
    if (claims === undefined) continue;
    yield jwtEnd('account', { name: claims.name, sub: name, iat: claims.iat, exp: claims.exp });
  }
}

function* userEnds(context: MonitorContext): Generator<EndFacts> {
  const soonMs = context.clock.nowMs() + noticeMs;
  const jwts = new Set<string>();
  for (const { user, options } of context.connections()) {
    if ((user?.expiresMs ?? soonMs) < soonMs && jwts.add(options.jwt).size === userJwtsMax) break;
  }
  for (const jwt of jwts) {
    const end = jwtEnd('user', shownClaims(jwt));
    if (end.endMs - end.issuedMs >= userLifeMsMin) yield end;
  }
}

export function jwtEnd(kind: string, claims: Record<string, unknown> | undefined): EndFacts {
  return {
    kind,
    name: claimText(claims, 'name') || claimText(claims, 'sub'),
    issuedMs: amountOf(claims?.iat) * 1000,
    endMs: amountOf(claims?.exp) * 1000,
  };
}
