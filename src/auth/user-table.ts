/** The configured users by name and by nkey, ready to be compared with. */

import { type AuthOptions, mapsCertificateTo, type UserInput } from './auth-options.ts';
import { type AuthUser, type ConnectionType, plainUser } from './auth-user.ts';
import { denyPublish, PermissionSet } from './permissions.ts';
import { quotaOf } from './rate-limit.ts';

/** Where an authorization service asks and answers. */
export const calloutSubject = '$SYS.REQ.USER.AUTH';

export class KnownUser {
  readonly password: string;
  readonly proxyRequired: boolean;
  /** Nothing but a certificate proves to be this user. */
  readonly certificateOnly: boolean;
  private readonly types: ReadonlySet<string> | undefined;
  private readonly input: UserInput;
  private readonly options: AuthOptions;
  private built: AuthUser | undefined;

  constructor(input: UserInput, options: AuthOptions) {
    const { allowedConnectionTypes: types } = input;
    this.input = input;
    this.options = options;
    this.password = input.password;
    this.proxyRequired = input.proxyRequired;
    this.types = types?.length ? new Set(types) : undefined;
    this.certificateOnly = input.password === '' && mapsCertificateTo(options, input);
  }

  /** Built when it is needed: for the permissions of a whole fleet a reload would take long. Throws InvalidPermission. */
  get user(): AuthUser {
    return (this.built ??= this.build());
  }

  private build(): AuthUser {
    const { input, options } = this;
    const account = input.account ?? '';
    // Nobody but the server asks the authorization service.
    const permissions =
      options.authCallout?.account === (account || '$G')
        ? denyPublish(input.permissions, calloutSubject)
        : input.permissions;
    return {
      ...plainUser(input.username || input.nkey),
      nkey: input.nkey,
      account,
      permissions: permissions && new PermissionSet(permissions, input.username || input.nkey),
      expiresMs: input.connectionDeadline,
      quota: quotaOf(input),
    };
  }

  /** May the user connect this way? */
  allows(type: ConnectionType): boolean {
    return this.types === undefined || this.types.has(type);
  }
}

export class UserTable {
  readonly byName: ReadonlyMap<string, KnownUser>;
  readonly byNkey: ReadonlyMap<string, KnownUser>;

  constructor(users: readonly UserInput[], options: AuthOptions) {
    const known = (input: UserInput) => new KnownUser(input, options);
    this.byName = new Map(users.map((user) => [user.username, known(user)]));
    this.byNkey = new Map(options.nkeys.map((user) => [user.nkey, known(user)]));
  }

  /** Names of the users that may connect this way. */
  namesFor(type: ConnectionType): string[] {
    return [...this.byName].filter(([, user]) => user.allows(type)).map(([name]) => name);
  }
}
