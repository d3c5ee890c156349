/**
 * The leaf nodes of this server, and the hubs that it is a leaf node of: who listens, which remotes are connected
 * to, which connections may stay, what they are told of this server.
 */

import type { Account } from '../../account/account.ts';
import { goQuote } from '../../base/go-quote.ts';
import { redactUrl } from '../../base/go-url.ts';
import { Nuid } from '../../base/nuid.ts';
import { peerProtocol } from '../../base/version.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import type { Accepted, ServerListener } from '../../connection/server-network.ts';
import { joinHostPort, splitHostPort } from '../../options/read/go-url.ts';
import type { LeafNodeOptions, OptionUrl, RemoteLeafOptions } from '../../options/types.ts';
import type { Sublist } from '../../subject/sublist.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { InterestBeyond } from '../gateway/interest-beyond.ts';
import type { LeafBorder } from '../holds/leaf-border.ts';
import { AcceptedLeaf } from './accepted-leaf.ts';
import { drawJetStreamBorder } from './jetstream-border.ts';
import { loopPrefix } from './leaf-interest.ts';
import type { LeafNode } from './leaf-node.ts';
import type { LeafRegistry } from './leaf-registry.ts';
import { OversizeMessages } from './oversize-messages.ts';
import { reloadRemotes } from './reload-remotes.ts';
import { Remote } from './remote.ts';
import { SolicitedLeaf } from './solicited-leaf.ts';

/** Connections that have not logged in; beyond it the oldest must go. */
const strangersMax = 2048;
/** What a challenge is made of. */
const nonceBytes = 11;

export class LeafNodes implements LeafRegistry {
  strangersMax = strangersMax;
  readonly border: LeafBorder;
  private readonly host: ClusterHost;
  private readonly nuid: Nuid;
  private listener: ServerListener | undefined;
  private remotes: Remote[] = [];
  private readonly strangers = new Set<AcceptedLeaf>();
  private readonly leafs = new Set<LeafNode>();
  /** Those that connected to us, by who they are. */
  private readonly byIdentity = new Map<string, LeafNode>();
  /** Where other servers of the cluster take leaf nodes, and how many told so. */
  private readonly memberUrls = new Map<string, number>();
  private readonly loopSubjects = new WeakMap<Account, string>();
  private readonly oversize = new WeakMap<Account, OversizeMessages>();
  /** Names that accounts of this server have at their hubs. */
  private readonly remoteAccounts = new Map<string, string>();

  private beyond: InterestBeyond | undefined;

  constructor(host: ClusterHost, border: LeafBorder) {
    this.border = border;
    this.host = host;
    this.nuid = new Nuid(host.random);
    host.accounts.observe(this);
  }

  /** Leaf nodes are told of what other clusters want, too. */
  followBeyond(beyond: InterestBeyond): void {
    this.beyond = beyond;
    beyond.watch((accountName, sub, change) => {
      for (const leaf of this.leafs) {
        if (leaf.account.name === accountName) leaf.noteBeyond(sub, change);
      }
    });
  }

  /** Rejects with the text of the fatal log line when the port cannot be had. */
  async start(): Promise<void> {
    const { leafNode } = this.host.options;
    if (leafNode.port !== 0) await this.listen();
    this.solicit(leafNode.remotes);
  }

  private async listen(): Promise<void> {
    const { host } = this;
    const { leafNode } = host.options;
    const port = leafNode.port === -1 ? 0 : leafNode.port;
    this.listener = await host.listen(
      { host: leafNode.host, port },
      (options) => options.leafNode.tls,
      (accepted) => this.accept(accepted),
    );
    leafNode.port = this.listener.port;
    const shown = joinHostPort(leafNode.host, leafNode.port);
    host.logger.notice(`Listening for leafnode connections on ${shown}`);
    if (leafNode.advertise !== '') {
      host.logger.notice(`Advertise address for leafnode is set to ${this.address()}`);
    }
  }

  private solicit(remotes: readonly RemoteLeafOptions[]): void {
    for (const options of remotes) {
      const remote = new Remote(this.host, options, (one, url) => this.open(one, url));
      this.remotes.push(remote);
      remote.start();
    }
  }

  /** After the options have changed. */
  reload(old: LeafNodeOptions): void {
    const { host, remotes, leafs } = this;
    const { logger, options } = host;
    const remoteOf = (leaf: LeafNode): Remote | undefined =>
      leaf instanceof SolicitedLeaf ? leaf.remote : undefined;
    const parts = { logger, remotes, leafs, remoteOf };
    const { kept, added } = reloadRemotes(parts, old, options.leafNode);
    this.remotes = kept;
    this.solicit(added);
  }

  /** Who was bound to the account has to log in again, as its clients do. */
  onRemoved(account: Account): void {
    const { text } = protocolErrors.authorizationViolation;
    for (const { account: own, connection } of [...this.leafs]) {
      if (own === account) connection.fail(text, closeReasons.authenticationViolation);
    }
  }

  close(): void {
    for (const remote of this.remotes) remote.stop();
    for (const leaf of [...this.strangers, ...this.leafs]) {
      leaf.connection.close(closeReasons.serverShutdown);
    }
  }

  /** Undefined when nobody can connect. */
  get port(): number | undefined {
    return this.listener?.port;
  }

  all(): Iterable<LeafNode> {
    return this.leafs;
  }

  /** The connections that this server has dialled. */
  solicited(): SolicitedLeaf[] {
    return [...this.leafs].filter((leaf) => leaf instanceof SolicitedLeaf);
  }

  /** In the words of /healthz. */
  unconnectedRemotes(): string[] {
    const connected = new Set(
      [...this.leafs].map((leaf) => leaf instanceof SolicitedLeaf && leaf.remote),
    );
    return this.remotes
      .filter((remote) => !remote.options.disabled && !connected.has(remote))
      .map(
        ({ accountName, options }) =>
          `leafnode remote for account ${goQuote(accountName)} (urls=[${options.urls.map((url) => goQuote(redactUrl(url))).join(' ')}]) is not connected`,
      )
      .sort();
  }

  /** Connections that this server has dialled in the system account. */
  systemHubs(): LeafNode[] {
    const { systemAccount } = this.host;
    return [...this.leafs].filter(
      (leaf) => leaf instanceof SolicitedLeaf && leaf.account === systemAccount,
    );
  }

  get count(): number {
    return this.leafs.size;
  }

  // ---- connections ----

  acceptWebSocket(
    accepted: Accepted,
    prepare: (connection: Connection) => void,
    compresses: boolean,
  ): void {
    const prepared = (connection: Connection): void => {
      connection.transport = 'websocket';
      prepare(connection);
    };
    this.accept(accepted, prepared, compresses);
  }

  private accept(
    accepted: Accepted,
    prepare: (connection: Connection) => void = () => {},
    compresses = false,
  ): void {
    const { host } = this;
    if (host.shuttingDown || host.lameDuck) {
      accepted.stream.destroy();
      return;
    }
    const id = host.nextConnectionId();
    const connection = new Connection(host, accepted.stream, id, connectionKinds.leaf, () => {
      this.forget(leaf);
    });
    connection.nonce = host.random.bytes(nonceBytes).toString('base64url');
    prepare(connection);
    const leaf = new AcceptedLeaf(host, connection, this);
    this.strangers.add(leaf);
    if (this.strangers.size > this.strangersMax) {
      const [oldest] = this.strangers;
      oldest?.connection.close(closeReasons.authenticationTimeout);
    }
    void connection.watch(leaf.start(accepted, compresses));
  }

  /** Rejects when there is no connection to be had. */
  private async open(remote: Remote, url: OptionUrl): Promise<void> {
    const { host } = this;
    const { network } = host;
    if (network.dial === undefined) throw new Error('this network cannot be dialled');
    const account = await host.accounts.lookup(remote.accountName);
    // A proxy looks it up by itself.
    const addresses =
      remote.proxy === undefined ? await network.resolve?.(url.hostname) : undefined;
    const { length } = addresses ?? [];
    const address = addresses?.[length > 1 ? host.random.below(length) : 0] ?? url.hostname;
    const shown = Remote.shownAddress(url, address);
    host.logger.debug(`Trying to connect as leafnode to remote server on ${shown}`);
    const dialled = await network.dial({
      host: address,
      port: Number(url.port),
      timeoutMs: remote.dialTimeoutMs,
      mayUpgrade: remote.needsTls,
      proxy: remote.proxy,
    });
    if (!remote.wanted) {
      dialled.stream.destroy();
      return;
    }
    const id = host.nextConnectionId();
    const connection = new Connection(host, dialled.stream, id, connectionKinds.leaf, () => {
      leaf.stop();
      this.forget(leaf);
      remote.again();
    });
    if (account !== undefined) connection.account = account;
    if (remote.webSocket) {
      connection.transport = 'websocket';
      connection.label = connection.label.replace('lid:', 'lid_ws:');
    }
    const leaf = new SolicitedLeaf(host, connection, this, { remote, url, dialled });
    if (account === undefined) {
      const name = remote.accountName;
      host.logger.error(
        `Unable to lookup account ${name} for solicited leafnode connection: account missing`,
      );
      connection.close(closeReasons.missingAccount);
    } else await connection.watch(leaf.start());
  }

  private forget(leaf: LeafNode): void {
    leaf.dropInterest();
    this.strangers.delete(leaf as AcceptedLeaf);
    this.leafs.delete(leaf);
    const identity = identityOf(leaf);
    if (this.byIdentity.get(identity) === leaf) this.byIdentity.delete(identity);
  }

  // ---- the other servers of the cluster ----

  /** `host:port` where leaf nodes can connect; empty when that is not told. */
  get url(): string {
    const { port, noAdvertise } = this.host.options.leafNode;
    return port === 0 || noAdvertise ? '' : this.address();
  }

  onMember(leafNodeUrl: string): void {
    if (leafNodeUrl === '') return;
    const known = this.memberUrls.get(leafNodeUrl) ?? 0;
    this.memberUrls.set(leafNodeUrl, known + 1);
    if (known === 0) this.tellUrls();
  }

  onMemberGone(leafNodeUrl: string): void {
    const known = this.memberUrls.get(leafNodeUrl) ?? 0;
    if (known > 1) this.memberUrls.set(leafNodeUrl, known - 1);
    else if (this.memberUrls.delete(leafNodeUrl)) this.tellUrls();
  }

  /** Leaf nodes learn where else they may connect. */
  private tellUrls(): void {
    if (this.host.shuttingDown) return;
    const info = encodePeerInfo(this.info());
    for (const { connection } of this.leafs) connection.sendUtf8(info);
  }

  // ---- LeafRegistry ----

  get clusterName(): string {
    return this.host.clusterName;
  }

  info(): Partial<PeerInfo> {
    const { host } = this;
    const { leafNode, jetstream } = host.options;
    const { server_id, server_name, version, git_commit, go, headers, max_payload, api_lvl } =
      host.copyInfo();
    const own = this.address();
    const at = splitHostPort(own);
    return {
      server_id,
      server_name,
      version,
      proto: peerProtocol,
      git_commit,
      go,
      host: at?.host ?? leafNode.host,
      port: Number(at?.port ?? leafNode.port),
      headers,
      auth_required: true,
      tls_required: leafNode.tls === undefined ? undefined : true,
      tls_verify: leafNode.tls?.verify || undefined,
      max_payload,
      api_lvl,
      jetstream: jetstream.enabled || undefined,
      ip: own,
      cluster: this.clusterName,
      domain: jetstream.domain,
      info_on_connect: true,
      leafnode_urls: [...new Set([this.url, ...this.memberUrls.keys()])].filter(
        (url) => url !== '',
      ),
    };
  }

  /** Where leaf nodes reach this server. */
  private address(): string {
    const { leafNode } = this.host.options;
    const { advertise, port } = leafNode;
    if (advertise === '') {
      const everywhere = leafNode.host === '0.0.0.0' || leafNode.host === '::';
      const own = everywhere ? this.host.network.addresses?.()[0] : undefined;
      return joinHostPort(own ?? leafNode.host, port);
    }
    return splitHostPort(advertise) === undefined ? joinHostPort(advertise, port) : advertise;
  }

  oversizeOf(account: Account): OversizeMessages {
    if (!this.oversize.has(account)) this.oversize.set(account, new OversizeMessages());
    return this.oversize.get(account)!;
  }

  loopSubject(account: Account): string {
    const known = this.loopSubjects.get(account);
    if (known !== undefined) return known;
    const subject = loopPrefix + this.nuid.next();
    this.loopSubjects.set(account, subject);
    return subject;
  }

  hasCluster(account: Account, cluster: string): boolean {
    for (const { account: other, link } of this.leafs) {
      if (other === account && !link.spoke && link.remoteCluster === cluster) return true;
    }
    return false;
  }

  register(leaf: LeafNode): boolean {
    const { host } = this;
    if (host.shuttingDown || host.lameDuck) return false;
    if (leaf instanceof SolicitedLeaf) {
      if (!leaf.remote.wanted) return false;
    } else this.replace(leaf);
    leaf.link.remoteAccounts = this.remoteAccounts;
    this.strangers.delete(leaf as AcceptedLeaf);
    this.leafs.add(leaf);
    drawJetStreamBorder(leaf, host, leaf instanceof SolicitedLeaf);
    return true;
  }

  /** The same server again, for the same accounts: its older connection is broken, or one too many. */
  private replace(leaf: LeafNode): void {
    if (leaf.link.remoteName === '' || leaf.remoteAccount === '') return;
    const identity = identityOf(leaf);
    const older = this.byIdentity.get(identity);
    this.byIdentity.set(identity, leaf);
    if (older === undefined) return;
    const text = closeReasons.duplicateRemoteLeafNode;
    older.connection.logError(text);
    older.connection.fail(text, text);
    this.host.logger.warn(`${leaf.connection.label} - Replacing connection from same server`);
  }

  noteRemoteAccount(account: Account, name: string | undefined): void {
    if (name !== undefined) this.remoteAccounts.set(account.name, name);
  }

  interestBeyond(account: Account): Sublist | undefined {
    return this.beyond?.of(account.name);
  }

  fixedInterest({ account, link }: LeafNode): string[] {
    const beyond = this.host.options.gateway.name === '' ? [] : ['_GR_.>'];
    // nats-server's hubs tell of it, though it may not come from there.
    const api = !link.spoke && this.host.hasJetStream(account) ? ['$JS.API.>'] : [];
    return [...beyond, ...api, this.loopSubject(account)];
  }

  onOpen(leaf: LeafNode): void {
    if (leaf instanceof SolicitedLeaf) leaf.remote.onConnected();
    this.host.onLeafNode(leaf.connection);
  }
}

function identityOf({ account, link, remoteAccount }: LeafNode): string {
  return [account.name, link.remoteName, link.remoteCluster, remoteAccount].join(' ');
}
