/**
 * `{{account-hash()}}`, `{{account-hash-import()}}` and `{{account-hash-leaf-remote()}}`: tokens that become the hash of
 * an account's name when a mapping, an export, an import or a deny list of a leaf node is set up.
 */
import { nameHash } from '../base/name-hash.ts';
import { TransformError } from './transform-errors.ts';

/** Names of accounts. One that is left out is not available there. */
export interface HashedAccounts {
  readonly own: string;
  readonly imported?: string;
  /** Empty: not known yet, and its token stays. */
  readonly leafRemote?: string;
}

const placeholder = /^{{\s*[aA]ccount-[hH]ash(-[iI]mport|-[lL]eaf-[rR]emote)?\s*\((.*)\)\s*}}$/;

export const isAccountHash = (token: string): boolean => placeholder.test(token);

/** Throws TransformError. */
export function withAccountHashes(subject: string, accounts: HashedAccounts): string {
  if (!subject.includes('{{')) return subject;
  return subject
    .split('.')
    .map((token) => hashOf(token, accounts))
    .join('.');
}

function hashOf(token: string, { own, imported, leafRemote }: HashedAccounts): string {
  const [isOne, which, args = ''] = placeholder.exec(token) ?? [];
  if (isOne === undefined) return token;
  if (args.trim() !== '') throw new TransformError('tooManyArgs', token);
  const name =
    which === undefined ? own : which.toLowerCase() === '-import' ? imported : leafRemote;
  if (name === undefined) throw new TransformError('notAvailable', token);
  return name === '' ? token : nameHash(name);
}

/** For a deny list that was checked, or comes from a peer: an entry that is wrong stays as it is. */
export function deniedWithHashes(entries: readonly string[], accounts: HashedAccounts): string[] {
  return entries.map((entry) => {
    try {
      return withAccountHashes(entry, accounts);
    } catch (error) {
      if (error instanceof TransformError) return entry;
      throw error;
    }
  });
}
