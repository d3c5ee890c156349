/**
 * The meta group of a leaf node that shares the system account with its hub. It stores and votes, and does not campaign,
 * unless it turns out to be a group of its own (extension-verdict.ts). What was found is kept in a file, so that a start
 * needs neither the hub nor all members. nats-server ignores the file.
 */

import { isText, listOf } from '../../../base/foreign-json.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import { SmallFile } from '../../../store/small-file.ts';
import { metaGroupName } from '../../replication/driver/raft-groups.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { type Extension, extensionOf, type Side } from './extension-verdict.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'host' | 'meta' | 'peers' | 'delays' | 'groupsPath' | 'isStopped'
>;

const nothingKept = { extended: false, own: [] as readonly PeerId[] };
const file = new SmallFile({
  name: 'extension.tnatsd',
  ifMissing: nothingKept,
  ifDamaged: nothingKept,
  decode: ({ extended, own }) => ({ extended: extended === true, own: listOf(own).filter(isText) }),
});

export const howToJoinHub =
  'To keep this JetStream separate, give it its own domain. To join the hub with the existing streams, stop the server and run "tnatsd store adopt --leave-cluster"';

export class HubExtension implements ClusterPart {
  state: Extension = 'undecided';
  private readonly cluster: ClusterView;
  private readonly path: string;
  /** What the file says. */
  private kept = nothingKept;
  private listening: 'not yet' | 'begun' | 'done' = 'not yet';
  private hasWarned = false;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    this.path = `${cluster.groupsPath}/${metaGroupName}`;
  }

  /** Before the group starts. Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { js, meta } = this.cluster;
    this.kept = await file.read(js.host.disk, `${js.storeDir}/${this.path}`);
    await meta.group.abstain('extendsHub');
  }

  /** Undefined: it waits for nothing. */
  get waitsFor(): string | undefined {
    const { hubDomain } = this;
    if (this.state === 'own') return undefined;
    const alone = "To run a separate JetStream, set 'extension_hint: no_extend'";
    if (hubDomain === undefined) return `no hub is connected in the system account. ${alone}`;
    if (this.state === 'extends')
      return 'this server extends the JetStream of its hub, which has no meta leader';
    if (hubDomain === 'other') {
      return 'this server is a member of the JetStream of its hub, but the hub now has a different domain. Use the same domain on both, or stop this server and run "tnatsd store adopt --leave-cluster"';
    }
    return `this server extends its hub unless its own cluster has a meta group, and some servers have not responded yet. ${alone}`;
  }

  onHubConnected(): void {
    this.cluster.peers.table.ask();
    this.update();
  }

  onPeerArrived(): void {
    this.update();
  }

  onMetaChange(): void {
    this.update();
  }

  update(): void {
    if (this.cluster.isStopped) return;
    if (this.state === 'undecided') this.decide();
    if (this.state !== 'undecided') this.keep();
    if (this.state === 'own' && this.hubDomain === 'same') this.warn();
  }

  private get hubDomain(): 'same' | 'other' | undefined {
    const { host, js } = this.cluster;
    const domains = host.hubDomains();
    if (domains.length === 0) return undefined;
    return domains.includes(js.domain) ? 'same' : 'other';
  }

  private decide(): void {
    const { meta, host, js } = this.cluster;
    const { core } = meta.group;
    this.listen();
    this.state = extensionOf({
      hubDomain: this.hubDomain,
      members: core.lastIndex === 0 ? [] : core.members.peers.map((peer) => this.sideOf(peer)),
      leader: this.sideOf(core.leader),
      hasExtended: this.kept.extended,
      hasListened: this.listening === 'done',
    });
    if (this.state === 'extends') host.extendOverHubs();
    if (this.state !== 'own') return;
    js.host.logger.notice('Turning JetStream metadata controller Observer Mode off');
    void meta.group.abstain('extendsHub', false);
  }

  private sideOf(peer: PeerId): Side {
    const { table } = this.cluster.peers;
    if (this.kept.own.includes(peer) || table.isInside(peer)) return 'inside';
    return table.get(peer) === undefined ? 'unknown' : 'outside';
  }

  /** For two heartbeats, from when a majority of its cluster is there. */
  private listen(): void {
    const { js, host, delays } = this.cluster;
    const listed = js.host.options.routes.length;
    if (listed === 0) this.listening = 'done';
    if (this.listening !== 'not yet') return;
    this.listening = 'begun';
    const hasMajority = (host.routedServers().length + 1) * 2 > listed;
    void delays.wait(raftTimes.heartbeat * (hasMajority ? 2 : 0.25)).then(() => {
      this.listening = hasMajority ? 'done' : 'not yet';
      this.update();
    });
  }

  private keep(): void {
    const { js, meta } = this.cluster;
    const { lastIndex, members } = meta.group.core;
    const extended = this.state === 'extends';
    const own = extended ? [] : members.peers;
    const isKept = extended === this.kept.extended && own.join() === this.kept.own.join();
    if (isKept || lastIndex === 0) return;
    this.kept = { extended, own };
    void file.commit(js.committer, this.path, this.kept);
  }

  private warn(): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.cluster.js.host.logger.warn(
      `JetStream does not extend the JetStream of the hub: this cluster has its own meta group. ${howToJoinHub}`,
    );
  }
}
