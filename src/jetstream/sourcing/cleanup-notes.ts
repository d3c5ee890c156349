/**
 * The journal's notes of the consumers that a server is about to delete on the origins of its mirrors and sources
 * (consumer-cleanup.ts). They outlast a crash, but not a clean stop, which leaves no journal.
 */
import { parseObject } from '../../base/foreign-json.ts';
import { commitAlone } from '../../store/commit/commit-alone.ts';
import { dispensableSuffix } from '../../store/committer.ts';
import type { AccountContext } from '../context/account-context.ts';

export interface DueCleanup {
  /** The stream that has read with the consumer. */
  readonly stream: string;
  /** The request that deletes the consumer. */
  readonly subject: string;
  readonly isExternal: boolean;
}

/** It is not a path below the account's folder, because it has to outlast the removal of any files. */
const keyOf = ({ name }: AccountContext): string => `.cleanups/${name}${dispensableSuffix}`;

export const countCleanups = (account: AccountContext): number =>
  account.js.committer.takeNotes(keyOf(account)).length;

export function noteCleanups(account: AccountContext, due: readonly DueCleanup[]): Promise<void> {
  return commitAlone(account.js.committer, (batch) => {
    for (const one of due) batch.note(keyOf(account), Buffer.from(JSON.stringify(one)));
  });
}

export function readCleanups(account: AccountContext): DueCleanup[] {
  return account.js.committer.takeNotes(keyOf(account)).flatMap((note) => {
    const { stream, subject, isExternal } = parseObject(note.toString()) ?? {};
    if (typeof stream !== 'string' || typeof subject !== 'string') return [];
    return { stream, subject, isExternal: isExternal === true };
  });
}

export function dropCleanups(account: AccountContext): void {
  account.js.committer.dropNotes(keyOf(account));
}
