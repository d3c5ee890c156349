/**
 * A host learns from a new subscription to the inbox that its reader's client has reconnected (consumer/ordered-client.ts). It sees
 * none if the client is in another cluster, or returns to a server that still has its old connection. Then that server tells the host.
 */
import type { Account } from '../../../account/account.ts';
import { roles, type Subscription } from '../../../subject/subscription.ts';
import { Inboxes } from '../../local/lists/inboxes.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ReaderDirectory } from './reader-directory.ts';
import { namesOfScope, type ReaderEntry } from './reader-entry.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'name' | 'self' | 'peers'>;

interface Listened {
  readonly account: Account;
  readonly entry: ReaderEntry;
}

export class ReturningClients {
  /** The directory may have changed since the last tick. */
  isOutdated = false;
  private readonly cluster: ClusterView;
  private readonly directory: ReaderDirectory;
  /** Of the readers of other servers. It is made in a tick, so short readers never get here, and a client has usually subscribed before. */
  private readonly inboxes = new Inboxes<Listened>((listened, sub, isNew) => {
    if (listened !== undefined && isNew && sub.role === roles.client) this.onReturn(listened, sub);
  });

  constructor(cluster: ClusterView, directory: ReaderDirectory) {
    this.cluster = cluster;
    this.directory = directory;
  }

  tick(): void {
    const { js, self } = this.cluster;
    if (!this.isOutdated) return;
    this.isOutdated = false;
    this.inboxes.clear();
    for (const [scope, entries] of this.directory.scopes) {
      const account = js.host.account(namesOfScope(scope).account);
      if (account === undefined) continue;
      for (const entry of entries.values()) {
        const inbox = entry.host !== self && inboxOf(entry);
        if (inbox) this.inboxes.set(account, inbox, { account, entry });
      }
    }
  }

  private onReturn({ account, entry }: Listened, sub: Subscription): void {
    const { name: ownCluster, peers } = this.cluster;
    const { scope, name } = entry.definition;
    const isDistant = (peers.table.get(entry.host)?.cluster ?? ownCluster) !== ownCluster;
    if (isDistant || isSecond(account, sub)) this.directory.channel.send(['returned', scope, name]);
  }

  stop(): void {
    this.inboxes.clear();
  }
}

const inboxOf = ({ definition, position }: ReaderEntry): string | undefined =>
  definition.inbox || position.pulls.at(-1)?.[0];

function isSecond({ sublist }: Account, sub: Subscription): boolean {
  const bytes = Buffer.from(sub.subject, 'latin1');
  const matched = sublist.matchUncached(bytes, 0, bytes.length);
  const hasOther = matched.plain.subs.some((one) => one !== sub && one.subject === sub.subject);
  sublist.release(matched);
  return hasOther;
}
