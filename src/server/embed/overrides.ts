/** Lets a later source of options replace values that one file may not have twice. */
import type { Options, UserOptions } from '../../options/types.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import type { ServerConfig } from './server-config.ts';

/** Runs `reading`, which may name another store than `options` have. */
export function* overriding<Result>(options: Options, reading: Pieces<Result>): Pieces<Result> {
  const { storeDir } = options;
  options.storeDir = '';
  const result = yield* reading;
  options.storeDir ||= storeDir;
  return result;
}

/** A typed user replaces the one of the same name, and a single login replaces all. The users of accounts stay. */
export function dropReplacedUsers(options: Options, { authorization }: ServerConfig): void {
  const { user, token, users } = authorization ?? {};
  // The values have not been checked yet.
  const names = new Set(Array.isArray(users) ? users.map((one) => one?.user) : []);
  const stays = ({ account, username }: UserOptions): boolean =>
    account !== undefined || !(user || token || names.has(username));
  options.users = options.users.filter(stays);
  options.nkeys = options.nkeys.filter(stays);
}
