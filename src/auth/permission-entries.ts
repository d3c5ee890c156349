/** The entries of the allow and deny lists in a user's permissions. */
import type { PermissionsInput } from './permissions.ts';

/** How the entries begin that are rights, and not subjects. */
export const rightPrefix = '$RIGHT.';
/** An entry that allows nothing. It is needed because an empty list would allow everything. */
export const noRight = `${rightPrefix}none`;

export function entriesOf({ publish, subscribe }: PermissionsInput): string[] {
  const lists = [publish?.allow, publish?.deny, subscribe?.allow, subscribe?.deny];
  return lists.flatMap((list) => list ?? []);
}
