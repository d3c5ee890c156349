import type { ComponentChildren } from 'preact';
import type { Status } from '../../monitor/dashboard/documents.ts';
import { Note, Problem } from '../parts/layout.tsx';
import { useShared } from '../state/shared.ts';
import { WithLogin } from './login.tsx';
import { session } from './session.ts';

/** Whether a user has logged in who can have streams in that account. */
export function useIsMember({ systemAccount }: Status, account: string): boolean {
  const { client, account: own } = useShared(session);
  const isSystem = own !== undefined && own === systemAccount;
  return client !== undefined && !isSystem && (account === '' || account === own);
}

/** Shows its children to a user of `account`; if that is empty, to a user of any account that can have streams. */
export function WithAccount({
  status,
  account,
  children,
}: {
  status: Status;
  account: string;
  children: ComponentChildren;
}) {
  const isMember = useIsMember(status, account);
  return (
    <WithLogin status={status}>{isMember ? children : <Stranger meant={account} />}</WithLogin>
  );
}

function Stranger({ meant }: { meant: string }) {
  const own = session.value.account;
  // The user's account may have another stream of that name.
  if (meant && meant !== own)
    return (
      <Problem
        text={`This link is for the account ${meant}, but you are logged in to ${own}. Log out, and log in as a user of ${meant}.`}
      />
    );
  return (
    <Note>
      The system account has no streams of its own, and cannot read the streams of other accounts.
      It shows the whole cluster under Findings, Streams, Consumers and Servers. To read messages,
      log out and then log in as a user of the account that has the stream.
    </Note>
  );
}
