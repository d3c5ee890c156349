/**
 * A watch gets no changes while its client's server is cut off from the cluster, and nothing in the protocol makes a client go
 * elsewhere. So the server closes the connections of such clients, and they reconnect to the next server that they know. It does that
 * once, because the other servers may all be down.
 */
import { closeReasons } from '../../../connection/close-reason.ts';
import type { Connection } from '../../../connection/connection.ts';
import { connectionKinds } from '../../../connection/kinds.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { accountOf } from '../group/assignment.ts';
import { cutOffError } from '../status/cut-off.ts';
import type { ReaderDirectory } from './reader-directory.ts';
import { inboxesOf } from './reader-entry.ts';

export class StrandedClients {
  private readonly cluster: ClusterContext;
  private readonly directory: ReaderDirectory;
  private wasCutOff = false;

  constructor(cluster: ClusterContext, directory: ReaderDirectory) {
    this.cluster = cluster;
    this.directory = directory;
  }

  look(): void {
    const { wasCutOff } = this;
    this.wasCutOff = cutOffError(this.cluster) !== undefined;
    if (wasCutOff || !this.wasCutOff) return;
    const clients = new Set(this.clients());
    if (clients.size === 0) return;
    this.cluster.js.host.logger.warn(
      `JetStream is cut off from its cluster, so it disconnects the clients whose watches get no changes here (${clients.size})`,
    );
    for (const client of clients) client.close(closeReasons.cutOff);
  }

  private *clients(): Generator<Connection> {
    const { js, assets } = this.cluster;
    for (const [scope, entries] of this.directory.scopes) {
      const assignment = this.directory.streamOf(scope);
      if (assignment === undefined || allowsStaleReads(assignment.config)) continue;
      // A stream whose only replica is here goes on.
      if (assignment.group.peers.length === 1 && assets.of(assignment) !== undefined) continue;
      const sublist = js.account(accountOf(assignment))?.account.sublist;
      const inboxes = [...entries.values()].flatMap(({ definition, position }) =>
        inboxesOf(definition.config, position.pulls),
      );
      for (const inbox of inboxes) {
        const owners = sublist?.matchString(inbox).plain.subs.map(({ owner }) => owner) ?? [];
        yield* (owners as Connection[]).filter(canGoElsewhere);
      }
    }
  }
}

function canGoElsewhere({ kind, transport }: Connection): boolean {
  return kind === connectionKinds.client && transport !== 'in-process' && transport !== 'mqtt';
}
