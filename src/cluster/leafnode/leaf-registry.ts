/** What the connections of leaf nodes have in common; implemented by leaf-nodes.ts. */
import type { Account } from '../../account/account.ts';
import type { Sublist } from '../../subject/sublist.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { LeafBorder } from '../holds/leaf-border.ts';
import type { LeafNode } from './leaf-node.ts';
import type { OversizeMessages } from './oversize-messages.ts';

export interface LeafRegistry {
  /** The cluster of this server; a server with remotes and none counts as one of its own name. */
  readonly clusterName: string;
  /** Takes the orders for publishers that come from the other end. */
  readonly border: LeafBorder;
  /** INFO of this server as a hub, without what belongs to one connection. */
  info(): Partial<PeerInfo>;
  /** `$LDS.…` of an account. */
  loopSubject(account: Account): string;
  oversizeOf(account: Account): OversizeMessages;
  /** A leaf node of that cluster is connected to the account. */
  hasCluster(account: Account, cluster: string): boolean;
  /** What an account of this server is called at its hub. */
  noteRemoteAccount(account: Account, name: string | undefined): void;
  /** The connection is bound to its account. False: it may not stay, and is to be closed. */
  register(leaf: LeafNode): boolean;
  /** Subjects of interest that no subscription of the account stands for. */
  fixedInterest(leaf: LeafNode): string[];
  /** What other clusters want of the account. */
  interestBeyond(account: Account): Sublist | undefined;
  /** It works: for events, and for those who wait for the other end. */
  onOpen(leaf: LeafNode): void;
}
