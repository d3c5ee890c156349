import { type UserClaims, userShape } from '../jwt/user-claims.ts';

/** Claims of an unlimited user. */
export function newUserClaims(subject: string): UserClaims {
  const claims = userShape.zero();
  return {
    ...claims,
    sub: subject,
    nats: { ...claims.nats, subs: -1, data: -1, payload: -1, type: 'user' },
  };
}
