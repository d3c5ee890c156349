/**
 * A connection between a leaf node and its hub, at either end: interest, messages, and what may cross. Who dialled
 * is a SolicitedLeaf, who was called an AcceptedLeaf: they know the handshake. Mostly the leaf node dials; with
 * `hub: true` it is the other way round.
 *
 *     LS+ subject [queue members]    LS- subject [queue]    LMSG subject [reply…] size
 *
 * Both ends bind the connection to an account of their own; lines name none. The other end counts as a member of
 * that account: it is interested in imported streams and may use imported services like a client.
 */

import type { Account } from '../../account/account.ts';
import type { StreamImport } from '../../account/imports.ts';
import { addShadows, removeShadows } from '../../account/shadow-subscriptions.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { S2Mode } from '../../codec/s2-stream.ts';
import { encodeClientInfo } from '../../connection/client-info.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { Link } from '../../connection/link.ts';
import { borrowMsg, returnMsg } from '../../deliver/build-msg.ts';
import { withHeader } from '../../deliver/message-header.ts';
import { startBehindWays } from '../../deliver/reply-way.ts';
import { requesterIn, requestInfoHeader } from '../../deliver/service-imports.ts';
import type { CompressionOptions } from '../../options/types.ts';
import { leaveInTurns } from '../../subject/leave-in-turns.ts';
import { InvalidSubjectError } from '../../subject/sublist.ts';
import { roles, Subscription } from '../../subject/subscription.ts';
import { hasWildcard } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { parseSize } from '../../wire/message-arguments.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { MessageForm } from '../../wire/peer-line.ts';
import type { MessageOperation, PeerOperation } from '../../wire/peer-parser.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { agreeOnCompression, compressionModes, levelOf, mayCompress } from '../compression.ts';
import { ordersIn, sendToLeaf } from '../holds/leaf-lines.ts';
import { Peer } from '../peer.ts';
import { type InterestedLeaf, LeafInterest, loopPrefix } from './leaf-interest.ts';
import { LeafPermissions } from './leaf-permissions.ts';
import type { LeafRegistry } from './leaf-registry.ts';

const forms: Record<MessageOperation, MessageForm | undefined> = {
  LMSG: { origin: false, account: false, header: false },
  HMSG: { origin: false, account: false, header: true },
  RMSG: undefined,
};

/** Responses of imported services come in whatever the permissions say. Only the responder knows the rest of their subject. */
const serviceReplyPrefix = '_R_.';
/** Interest in these subjects is always accepted. The permissions still apply to each message. */
const exempt = [loopPrefix, '_GR_.', '$GR.'];

/** After a loop or a permissions violation, the side that dialled waits this long before it reconnects. */
export const troubleDelayMs = 30_000;

/** Server and cluster names must not contain control characters. */
export function hasControls(name: string): boolean {
  return /[\x00-\x1f\x7f]/.test(name);
}

export abstract class LeafNode extends Peer implements InterestedLeaf {
  protected readonly registry: LeafRegistry;
  readonly link: Link;
  permissions = new LeafPermissions();
  isolated: boolean;
  /** The mode that both ends agreed on, or the level in use. It is empty before the negotiation. */
  compression = '';
  protected compressionOptions: CompressionOptions = { mode: '', rttThresholdsNs: [] };
  remoteDomain = '';
  /** The other end has said that it does not extend this server's JetStream. */
  staysApart = false;
  /** The account at the other end. */
  remoteAccount = '';
  protected interest: LeafInterest | undefined;
  /** Restores the permissions that are held back. */
  release: (() => void) | undefined;

  constructor(host: ClusterHost, connection: Connection, registry: LeafRegistry) {
    super(host, connection);
    this.registry = registry;
    this.link = new Link();
    this.isolated = host.options.leafNode.isolateLeafnodeInterest;
    connection.link = this.link;
    connection.verbose = false;
    connection.echo = false;
  }

  /** Bound to an account, and told of its interest. */
  get open(): boolean {
    return this.interest !== undefined;
  }

  get account(): Account {
    return this.connection.account;
  }

  formOf(operation: MessageOperation): MessageForm | undefined {
    return this.open ? forms[operation] : undefined;
  }

  /** Starts announcing our interest. */
  protected begin(): void {
    const { registry, account } = this;
    this.link.requests = registry.oversizeOf(account);
    this.interest = new LeafInterest(account, this);
    this.interest.start(registry.fixedInterest(this), registry.interestBeyond(account));
  }

  /** Records a change in the interest of another cluster. */
  noteBeyond(sub: Subscription, change: number): void {
    this.interest?.noteBeyond(sub, change);
  }

  /** Refuses an operation that arrives before the handshake is over. */
  protected refuseEarly(): void {
    const { text } = protocolErrors.authorizationViolation;
    this.connection.fail(text, closeReasons.protocolViolation);
  }

  // ---- handovers and slow streams ----

  /** Leaders change only in a cluster with JetStream. */
  get wantsHolds(): boolean {
    const { jetstream, cluster } = this.host.options;
    return this.link.spoke && jetstream.enabled && cluster.port !== 0;
  }

  /** A slow stream may be on this server, or on a leaf node behind it. */
  get wantsBrakes(): boolean {
    const { jetstream, leafNode } = this.host.options;
    return jetstream.enabled || leafNode.port !== 0;
  }

  /** Returns whether the INFO is about orders for publishers, and nothing else. */
  protected processOrders(info: Partial<PeerInfo>): boolean {
    const { connection, registry } = this;
    const orders = ordersIn(info);
    if (!this.open || !(orders ?? info.tnatsd_holds)) return false;
    if (orders !== undefined) registry.border.process(connection, orders);
    else {
      registry.border.onKnowsHolds(connection);
      if (!this.link.spoke) connection.sendUtf8(encodePeerInfo({ tnatsd_holds: true }));
    }
    return !info.server_id;
  }

  protected sendBrakes(info?: () => Partial<PeerInfo>): void {
    this.link.brake = (brake) => sendToLeaf(this.connection, { brake }, info?.());
  }

  // ---- compression ----

  /**
   * Negotiates compression from the other end's offer. Returns false if nothing is compressed, or the connection was closed.
   */
  protected agree(offered: string | undefined): boolean {
    const { connection, compressionOptions: options } = this;
    try {
      const mode = agreeOnCompression(options.mode, offered);
      const rttMs = this.host.clock.nowMs() - connection.startMs;
      this.compression = mayCompress(mode) ? levelOf(mode, rttMs, options) : mode;
    } catch (error) {
      this.refuse((error as Error).message, closeReasons.protocolViolation);
      return false;
    }
    return mayCompress(this.compression);
  }

  protected beginCompression(): void {
    this.compress(this.compression as S2Mode);
  }

  protected override processPong(): void {
    super.processPong();
    const { compressionOptions: options } = this;
    if (options.mode === compressionModes.auto) this.useCompression(options);
  }

  /** Another level, after a reload or when the round trip has changed. */
  useCompression(options: CompressionOptions): void {
    this.compressionOptions = options;
    const level = levelOf(options.mode, this.connection.rttMs, options);
    if (this.compressed === null || !level.startsWith('s2_')) return;
    this.compressed.mode = level;
    this.compression = level;
  }

  // ---- interest ----

  protected processInterest(operation: PeerOperation, line: string): boolean {
    if (!this.open) {
      this.refuseEarly();
      return true;
    }
    if (operation === 'LS-') this.removeInterest(line);
    else if (operation !== 'LS+' || !this.addInterest(line)) return false;
    this.paceInterest(this.account.sublist);
    return true;
  }

  private addInterest(line: string): boolean {
    const args = line.split(/[ \t]+/);
    const [subject = '', queue = '', weight = ''] = args;
    if (subject === '' || (args.length !== 1 && args.length !== 3)) return false;
    if (subject === this.registry.loopSubject(this.account)) {
      this.refuseLoop();
      return true;
    }
    if (!this.admits(subject)) return true;
    const { connection } = this;
    const members = Math.max(1, parseSize(Buffer.from(weight, 'latin1'), 0, weight.length));
    const key = queue === '' ? subject : `${subject} ${queue}`;
    const known = connection.subs.get(key);
    if (known !== undefined) this.reweigh(known, members);
    else if (connection.maxSubs >= 0 && connection.subs.size >= connection.maxSubs) {
      connection.logError(protocolErrors.maxSubscriptions.text);
      connection.sendErr(protocolErrors.maxSubscriptions.text);
    } else this.insert(subject, queue, key, members);
    return true;
  }

  private reweigh(sub: Subscription, members: number): void {
    if (sub.queue === '') return;
    this.account.sublist.reweigh(sub, members);
    for (const shadow of sub.shadows ?? []) {
      (shadow.imported as StreamImport).account.sublist.reweigh(shadow, members);
    }
  }

  private insert(subject: string, queue: string, key: string, members: number): void {
    const { connection } = this;
    const sub = new Subscription(connection, subject, queue, key);
    sub.role = roles.remote;
    sub.weight = members;
    sub.leaf = true;
    sub.origin = this.link.remoteCluster;
    sub.filter = this.permissions.outgoing.filterFor(subject, queue);
    try {
      this.account.sublist.insert(sub);
    } catch (error) {
      if (!(error instanceof InvalidSubjectError)) throw error;
      connection.logError('Could not insert subscription: invalid subject');
      connection.sendErr('Invalid Subscription');
      return;
    }
    connection.subs.set(key, sub);
    addShadows(this.account, sub);
  }

  /** The other end should know its permissions, so a hub does not tolerate a violation. */
  private admits(subject: string): boolean {
    if (hasWildcard(subject) || exempt.some((prefix) => subject.startsWith(prefix))) return true;
    if (this.release !== undefined || this.permissions.outgoing.admits(subject)) return true;
    if (!this.link.spoke) this.refuseSubject('Subscription', subject);
    return false;
  }

  private removeInterest(line: string): void {
    const key = line.replaceAll(/[ \t]+/g, ' ');
    const sub = this.connection.subs.get(key);
    if (sub === undefined) return;
    this.connection.subs.delete(key);
    this.withdraw(sub);
  }

  private withdraw(sub: Subscription): void {
    sub.closed = true;
    this.account.sublist.remove(sub);
    removeShadows(sub);
    this.account.responses.onUnsubscribed(sub.subject);
  }

  /** Applies new permissions, also to existing interest. */
  usePermissions(permissions: LeafPermissions): void {
    this.permissions = permissions;
    for (const sub of this.connection.subs.values()) {
      sub.useFilter(permissions.outgoing.filterFor(sub.subject, sub.queue));
    }
  }

  /**
   * Applies `narrow` until `release` is called. The other end's interest is kept meanwhile, because it will not be announced
   * again.
   */
  holdBack(narrow: LeafPermissions, onReleased: () => void): void {
    const { permissions } = this;
    this.usePermissions(narrow);
    this.release = () => {
      this.release = undefined;
      this.usePermissions(permissions);
      this.interest?.stop();
      this.begin();
      onReleased();
    };
  }

  /** Drops all interest that came over this connection, which has closed. */
  dropInterest(): void {
    this.interest?.stop();
    const { host, subs } = this.connection;
    void leaveInTurns(
      host.flushQueue.scheduler,
      subs.takeAll(),
      (sub) => this.withdraw(sub),
      () => this.account.sublist,
    );
  }

  // ---- messages ----

  /** The system account has no limit: Raft and catch-up travel there, and whoever is in it can do anything anyway. */
  override get messageMax(): number {
    const { maxPayload, account } = this.connection;
    const most = super.messageMax;
    return maxPayload < 0 || account === this.host.systemAccount
      ? most
      : Math.min(maxPayload, most);
  }

  admitsLarge(msg: InboundMsg, isWhole: boolean): boolean {
    const { connection, messageMax } = this;
    const isPossible = msg.size <= super.messageMax;
    const oversize = this.registry.oversizeOf(this.account);
    if (isPossible && (this.isRaft(msg) || oversize.admits(msg, messageMax, isWhole))) return true;
    connection.logError(`maximum payload exceeded: ${msg.size} vs ${messageMax}`);
    connection.fail(protocolErrors.maxPayload.text, closeReasons.maxPayloadExceeded);
    return false;
  }

  /** With `cluster_traffic: owner`, Raft travels in the account itself. */
  private isRaft(msg: InboundMsg): boolean {
    return this.account.spec?.clusterTrafficOwner === true && msg.subject().startsWith('$NRG.');
  }

  protected override accountOf(): Account {
    return this.account;
  }

  protected override deliver(account: Account, inbound: InboundMsg): void {
    if (!this.mayComeIn(inbound)) {
      if (!this.link.spoke) this.refuseSubject('Publish', inbound.subject());
      return;
    }
    const mapped = account.mappings?.mayBeginWith(inbound.buffer[inbound.subjectStart]!);
    const msg = mapped ? this.map(inbound) : inbound;
    // The message may have passed the size limit only because of its subject. One that a mapping drops does no harm.
    const isMoved = msg !== inbound && msg.subjectEnd > msg.subjectStart;
    if (isMoved && msg.size > this.messageMax && !this.admitsLarge(msg, true)) return;
    const { guard } = this.connection;
    if (guard === null || guard.admits(msg, this)) this.sendAdmitted(msg);
    if (msg !== inbound) returnMsg(msg);
  }

  sendAdmitted(msg: InboundMsg): void {
    const sent =
      msg.headerSize > 0 && msg.replyEnd > msg.replyStart ? this.withOwnAccount(msg) : msg;
    super.deliver(this.account, sent);
    if (sent !== msg) returnMsg(sent);
  }

  /** Only in the system account does a request speak for another account than that of the connection. */
  private withOwnAccount(msg: InboundMsg): InboundMsg {
    const { account } = this;
    const header = msg.header();
    const client = account === this.host.systemAccount ? undefined : requesterIn(header);
    if (client === undefined || client.acc === account.name) return msg;
    const info = encodeClientInfo({ ...client, acc: account.name });
    return rebuilt(msg, msg.subject(), withHeader(header, requestInfoHeader, info));
  }

  private mayComeIn({ buffer, subjectStart, subjectEnd }: InboundMsg): boolean {
    const { permissions, responses } = this.connection;
    if (permissions === undefined) return true;
    const start = startBehindWays(buffer, subjectStart, subjectEnd);
    if (permissions.canPublishBytes(buffer, start, subjectEnd)) return true;
    const subject = buffer.latin1Slice(start, subjectEnd);
    return subject.startsWith(serviceReplyPrefix) || responses?.use(subject) === true;
  }

  protected override refuseTrace(dest: string): void {
    const shown = goQuote(Buffer.from(dest, 'latin1'));
    this.connection.sendErr(`Permissions Violation for Publish to ${shown}`);
    super.refuseTrace(dest);
  }

  /** A message that a mapping drops gets the empty subject. */
  private map(msg: InboundMsg): InboundMsg {
    const subject = msg.subject();
    const mapped = this.account.mappings!.match(subject, this.host.clusterName) ?? '';
    if (mapped === subject) return msg;
    if (this.connection.trace) this.connection.traceIn('MAPPING', `${subject} -> ${mapped}`);
    this.host.deliverer.trace?.addMapping(mapped);
    return rebuilt(msg, mapped, msg.header());
  }

  // ---- refusals ----

  private refuseSubject(action: 'Publish' | 'Subscription', subject: string): void {
    const { connection } = this;
    const shown = goQuote(Buffer.from(subject, 'latin1'));
    this.delayReconnect(troubleDelayMs);
    connection.sendErr(`Permissions Violation for ${action} to ${shown}`);
    connection.logError(`${action} Violation on ${shown} - Check other side configuration`);
    connection.close(closeReasons.protocolViolation);
  }

  protected refuseLoop(): void {
    const text = this.loopText();
    this.connection.logError(text);
    this.connection.fail(text, closeReasons.protocolViolation);
  }

  protected loopText(): string {
    this.delayReconnect(troubleDelayMs);
    return `Loop detected for leafnode account=${goQuote(this.account.name)}. Delaying attempt to reconnect for 30s`;
  }

  /** Only the side that dialled reconnects. */
  protected delayReconnect(_ms: number): void {}

  /** The other end reports an error, and decides itself whether to close. */
  protected override processError(text: string): void {
    this.connection.logError(`Leafnode Error ${text}`);
    if (!text.includes('Loop detected')) return;
    this.connection.logError(this.loopText());
    this.connection.close(closeReasons.protocolViolation);
  }
}

function rebuilt(msg: InboundMsg, subject: string, header: Buffer | undefined): InboundMsg {
  const changed = borrowMsg(subject, msg.reply(), msg.payload(), header);
  changed.queueNames = msg.queues();
  return changed;
}
