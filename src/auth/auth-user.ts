/** The request and result types of authentication. */

import type { PermissionSet } from './permissions.ts';
import type { UserQuota } from './rate-limit.ts';

/** As `allowed_connection_types` names them. */
export const connectionTypes = [
  'STANDARD',
  'WEBSOCKET',
  'LEAFNODE',
  'LEAFNODE_WS',
  'MQTT',
  'MQTT_WS',
  'IN_PROCESS',
  'HTTP',
] as const;

export type ConnectionType = (typeof connectionTypes)[number];

/** True for a connection type in upper case that a user may be limited to. */
export function isConnectionType(name: string): boolean {
  return connectionTypes.some((one) => one === name);
}

/** -1 is unlimited. */
export interface UserLimits {
  readonly subs: number;
  readonly payload: number;
  readonly data: number;
}

export const unlimited: UserLimits = { subs: -1, payload: -1, data: -1 };

/** The identity of a connection. All connections of a configured user share one object. */
export interface AuthUser {
  /** An authorization service has admitted it. */
  readonly isDelegated?: true;
  /** The OpenID Connect token that it has logged in with. A secret. */
  readonly verifiedToken?: string;
  /** User name, nkey or subject of the JWT; empty for a token and without authentication. */
  readonly name: string;
  /** The name is only the client's claim: an authorization service has admitted it without naming it. */
  readonly isNameClaimed?: boolean;
  /** Public user nkey; empty for users with a password. */
  readonly nkey: string;
  /** Name of the account; empty is the global one. */
  readonly account: string;
  /** Undefined: everything is allowed. */
  readonly permissions: PermissionSet | undefined;
  readonly limits: UserLimits;
  readonly quota?: Readonly<UserQuota> | undefined;
  /** Unix time at which the connection is closed. */
  readonly expiresMs: number | undefined;
  /** The key that signed the user's JWT. */
  readonly issuerKey: string;
  readonly tags: readonly string[];
  /** Name in the user's JWT. */
  readonly nameTag: string;
  /** The JWT needs no signature. */
  readonly bearer: boolean;
  /** Unix seconds at which the user's JWT was issued, for revocations. */
  readonly issuedAt: number;
  /** The JWT has no permissions, so the account's apply, including later changes to them. */
  readonly accountPermissions: boolean;
}

/** A user that is nothing but a name in the global account. */
export function plainUser(name: string): AuthUser {
  return {
    name,
    nkey: '',
    account: '',
    permissions: undefined,
    limits: unlimited,
    expiresMs: undefined,
    issuerKey: '',
    tags: [],
    nameTag: '',
    bearer: false,
    issuedAt: 0,
    accountPermissions: false,
  };
}

/** The credentials that a client sent. Absent fields are empty. */
export interface Credentials {
  readonly user: string;
  readonly pass: string;
  readonly token: string;
  readonly nkey: string;
  readonly jwt: string;
  /** Signature of the nonce, as text. */
  readonly sig: string;
  /** Signature of the nonce by the proxy that the client came through. */
  readonly proxySig: string;
}

/** A certificate that the client has proved to own. It finds the first user that it maps to. */
export interface ClientCertificate {
  /** `users` are the names of those that may connect this way. */
  match(users: readonly string[]): string | undefined;
}

/** All inputs to the authentication of a connection. */
export interface AuthRequest extends Credentials {
  readonly connectionType: ConnectionType;
  /** The challenge in the INFO that the connection got; empty when there was none. */
  readonly nonce: string;
  /** Address of the peer. */
  readonly host: string;
  readonly certificate: ClientCertificate | undefined;
  /** Only a password, a token or a key lets it in. */
  readonly isStranger?: boolean;
  /** Account that the connection is bound to now; empty is the global one. */
  readonly boundAccount: string;
  /** The `verifiedToken` of the user that the connection is now. */
  readonly verifiedToken?: string | undefined;
  /** Describes the client for an authorization service. */
  describe(): ClientDescription;
}

export interface ClientDescription {
  readonly id: number;
  readonly name: string;
  readonly lang: string;
  readonly version: string;
  readonly protocol: number;
  /** `nats`, `websocket`, `mqtt` or `http`. */
  readonly type: string;
  readonly mqttId?: string | undefined;
  readonly tls: TlsDescription | undefined;
}

export interface TlsDescription {
  /** `1.2` or `1.3` */
  readonly version: string;
  readonly cipher: string;
  /** PEM of the peer's certificates, its own first: asked for only where they are verified. */
  readonly certificates: readonly string[];
}

/**
 * With `busy` and `unavailable` the credentials were not checked, and the client may try again: too many logins are
 * waiting, or the keys of an OpenID Connect provider are missing. With `unanswered` they were not checked either,
 * because an authorization service has not responded.
 */
export type AuthFailure =
  'authorization' | 'proxyRequired' | 'proxyNotTrusted' | 'busy' | 'unavailable' | 'unanswered';

/** Fields of CONNECT that the connection counts as having sent from now on. */
export type Adopted = Partial<Pick<Credentials, 'user' | 'pass' | 'token' | 'nkey' | 'jwt'>>;

interface Found {
  readonly adopt?: Adopted;
  /** The trusted proxy that signed. */
  readonly proxyKey?: string;
}

export type AuthResult =
  | (Found & { readonly ok: true; readonly user: AuthUser })
  | (Found & {
      readonly ok: false;
      readonly reason: AuthFailure;
      /** For the log; no secrets. */
      readonly why?: string;
      /** The failure is logged at the normal level. */
      readonly loud?: boolean;
    });
