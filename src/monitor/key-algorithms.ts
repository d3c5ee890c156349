import { keyAlgorithmOf } from '../auth/algorithms.ts';
import { claimText, natsClaims, shownClaims } from '../auth/shown-claims.ts';
import type { MonitorContext } from './context.ts';

/** The algorithms of the server's own key and of the keys that it trusts, as /varz names them. */
export function keyAlgorithms(context: MonitorContext): string[] {
  const { operatorJwts, trustedKeys } = context.options;
  const ofOperators = operatorJwts
    .map(shownClaims)
    .flatMap((claims) => [claimText(claims, 'sub'), natsClaims(claims).signing_keys ?? []].flat());
  const keys = [context.info().server_id, ...trustedKeys, ...ofOperators];
  return [...new Set(keys.map((key) => keyAlgorithmOf(String(key)).replace('-nkey', '')))].sort();
}
