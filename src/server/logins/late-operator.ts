/** What only operator mode needs is loaded by a server that has operators. */
import type { Options } from '../../options/types.ts';

/** Do operators decide who is who? */
export function isOperatorMode({ operatorJwts, trustedKeys }: Options): boolean {
  return operatorJwts.length > 0 || trustedKeys.length > 0;
}

export const loadOperatorMode = () => __loadNow(import('./operator-mode.ts'));
export const loadJwtUsers = () => __loadNow(import('../../auth/jwt-users.ts'));
