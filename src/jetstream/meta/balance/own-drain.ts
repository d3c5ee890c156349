/** The option `drain` as the server that it names sees it: how many streams are left, and what is in the way. */
import { nameHash } from '../../../base/name-hash.ts';
import type { ClusterContext } from '../cluster-context.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'meta'>;

export class OwnDrain {
  private readonly cluster: ClusterView;
  private error = '';
  /** The option as it was when the meta leader had no more use for this server. A reload replaces it, so an earlier drain does not count. */
  private confirmed: readonly string[] | undefined;
  private wasEmpty = false;
  private unknownNames = '';

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  get isOn(): boolean {
    const { options, serverName } = this.cluster.js.host;
    return options.jetstream.drain?.includes(serverName) === true;
  }

  /** Undefined if it is not being drained, may not know all its assignments, or is empty and may still get some. */
  get state(): { streams: number; error: string } | undefined {
    const { meta, self } = this.cluster;
    if (!this.isOn || !meta.hasCaughtUp || !meta.group.isCurrent) return undefined;
    let streams = 0;
    for (const { kind, group } of meta.applied.all()) {
      if (kind !== 'stream') continue;
      if (group.peers.includes(self) || group.desired?.peers.includes(self)) streams++;
    }
    if (streams === 0 && this.confirmed !== this.cluster.js.host.options.jetstream.drain)
      return undefined;
    return { streams, error: this.error };
  }

  /** The balancer has asked for a report, and has said what is in the way. */
  onLook(error: string, isInUse: boolean): void {
    this.confirmed = isInUse ? undefined : this.cluster.js.host.options.jetstream.drain;
    const isEmpty = this.state?.streams === 0;
    if (isEmpty && !this.wasEmpty) this.onEmptied();
    this.wasEmpty = isEmpty;
    this.error = error;
    this.checkNames();
  }

  private onEmptied(): void {
    const { js, meta } = this.cluster;
    js.host.logger.notice(
      'JetStream is drained: this server has no streams, and can be removed from the cluster',
    );
    // The CLI does not remove the meta leader.
    if (meta.leads) void meta.group.stepDown();
  }

  private checkNames(): void {
    const { js, meta } = this.cluster;
    if (!meta.hasCaughtUp) return;
    const { drain = [] } = js.host.options.jetstream;
    const { peers } = meta.group.core.members;
    const unknown = drain.filter((name) => !peers.includes(nameHash(name))).join(', ');
    if (unknown !== '' && unknown !== this.unknownNames)
      js.host.logger.warn(`Option "drain" names servers that are not in the cluster: ${unknown}`);
    this.unknownNames = unknown;
  }
}
