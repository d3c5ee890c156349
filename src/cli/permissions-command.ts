/** `tnatsd permissions`: shows what a user may do, or which rule decides a request. It needs no running server. */
import { readFile } from 'node:fs/promises';
import { claimedUser } from '../auth/claimed-user.ts';
import { previewUserClaims, undecorateJwt } from '../auth/jwt/token.ts';
import { PermissionSet } from '../auth/permissions.ts';
import { errorText } from '../base/error-text.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import { describePermissions, explainPublish, explainSubscribe } from '../rights/explain.ts';
import { wireSubject } from '../subject/tokens.ts';
import { isValidSubject } from '../subject/validate.ts';
import { readOptions } from './check-config.ts';
import { type CommandLine, configFlag, UsageError } from './command-line.ts';
import { printable } from './doctor-verdict.ts';
import { print } from './print.ts';
import { tableLines } from './table-lines.ts';

const exitCodes = { allowed: 0, refused: 1, misused: 2, depends: 3 } as const;

export async function permissionsCommand(line: CommandLine, program: string): Promise<number> {
  const [subject, body = '', ...more] = line.words;
  const subscribes = line.flags.has('subscribe');
  if (more.length > 0) throw new UsageError('give a subject, and at most one body in quotes');
  if (subject === undefined ? subscribes : !isValidSubject(subject))
    throw new UsageError('give a valid subject');
  let permissions: PermissionSet | undefined;
  try {
    permissions = await permissionsOf(line);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    print(2, `${program}: ${errorText(error).trimEnd()}\n`);
    return exitCodes.misused;
  }
  if (subject === undefined) {
    printLines(tableLines(describePermissions(permissions)));
    return exitCodes.allowed;
  }
  const { verdict, reason } = subscribes
    ? explainSubscribe(permissions, wireSubject(subject))
    : explainPublish(permissions, wireSubject(subject), Buffer.from(body));
  printLines([`${verdict}: ${reason}`]);
  return exitCodes[verdict];
}

function printLines(lines: readonly string[]): void {
  print(1, lines.map((text) => `${printable(utf8FromLatin1(text))}\n`).join(''));
}

async function permissionsOf(line: CommandLine): Promise<PermissionSet | undefined> {
  const [name, creds] = [line.flags.get('user'), line.flags.get('creds')];
  if (creds !== undefined && name === undefined) return permissionsOfJwt(creds);
  if (name === undefined || creds !== undefined)
    throw new UsageError('specify either -c <file> and --user <name>, or --creds <file>');
  const path = configFlag(line);
  const { users, nkeys } = readOptions(path);
  const user = [...users, ...nkeys].find(({ username, nkey }) => (username || nkey) === name);
  if (user === undefined) throw new Error(`${path} has no user "${name}"`);
  return user.permissions && new PermissionSet(user.permissions, name);
}

async function permissionsOfJwt(path: string): Promise<PermissionSet> {
  const claims = previewUserClaims(undecorateJwt(await readFile(path, 'utf8')).trim());
  const account = { name: '', claims: undefined, expired: false, spec: undefined };
  const { permissions } = claimedUser(claims, account, {
    expiresMs: undefined,
    deniesCallouts: false,
  });
  if (permissions !== undefined) return permissions;
  throw new Error(
    `the JWT in ${path} has no permissions of its own, so those of its signing key or account apply`,
  );
}
