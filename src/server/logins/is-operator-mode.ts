import type { Options } from '../../options/types.ts';

/** Do operators decide who is who? */
export function isOperatorMode({ operatorJwts, trustedKeys }: Options): boolean {
  return operatorJwts.length > 0 || trustedKeys.length > 0;
}
