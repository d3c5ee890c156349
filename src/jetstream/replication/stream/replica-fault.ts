/** The fault of a running replica (context/replica-state.ts). It is recorded and logged here, whoever has found it. */

import { shellWord } from '../../../base/shell-word.ts';
import { type Fault, isGraver } from '../../context/replica-state.ts';
import type { Stream } from '../../local/stream.ts';
import { isOfMessages } from '../../stream/damage-mark.ts';
import type { RaftGroup } from '../driver/raft-group.ts';

export interface FaultHost {
  readonly stream: Stream;
  readonly group: RaftGroup;
  /** The state of the replica has changed. */
  onState(): void;
}

export class ReplicaFault {
  current: Fault | undefined;
  private readonly host: FaultHost;

  constructor(host: FaultHost) {
    this.host = host;
  }

  /** Takes over what was found while the stream was opened, or before a restart. */
  open(): void {
    const { damage, replicaFile: file } = this.host.stream;
    const { fault } = file.record;
    if (fault !== undefined) this.raise(fault);
    if (damage.some(isOfMessages)) this.raise('damaged');
  }

  /** Does nothing if it has a graver fault. */
  raise(fault: Fault): void {
    const { stream, group } = this.host;
    // The only member of a group has no peer to be repaired from. But one that has lost its journal may have forgotten its peers.
    const hasRemedy = group.core.members.size > 1 || fault === 'unverified';
    if (!hasRemedy || group.isClosed || !isGraver(fault, this.current)) return;
    this.log(fault);
    this.current = fault;
    void stream.replicaFile.raise(fault);
    this.host.onState();
  }

  /** Ends the fault, or replaces it with a milder one. What has repaired the store must be durable. */
  lower(fault: Fault | undefined): void {
    this.current = fault;
    void this.host.stream.replicaFile.update({ fault });
    this.host.onState();
  }

  /** Those who find that a replica is outvoted log why. */
  private log(fault: Fault): void {
    const { name, label, host } = this.host.stream;
    if (fault === 'damaged') {
      host.logger.error(
        `JetStream stream ${label} is damaged on this server, and will be repaired as soon as another replica is the leader. ` +
          `If all replicas are damaged, choose one with "tnatsd repair ${shellWord(name)}"`,
      );
    } else if (fault === 'lacking') {
      host.logger.warn(
        `JetStream stream ${label} has fewer messages on this server than on another replica. ` +
          'It fetches them by itself as soon as another replica is the leader, so keep the other servers running',
      );
    } else if (fault === 'unverified') {
      host.logger.warn(
        `JetStream stream ${label} may have forgotten changes on this server. ` +
          'It is not served here until it has been compared with another replica, so keep the other servers running',
      );
    }
  }
}
