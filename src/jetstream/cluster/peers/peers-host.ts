/** What placement, changes of peers and status take from clustered JetStream. */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../groups/raft-group.ts';
import type { JetStream } from '../../jetstream.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import type { Assignment, MetaOp, Requester } from '../meta/assignment.ts';
import type { Assignments } from '../meta/assignments.ts';

export interface PeersHost {
  readonly js: JetStream;
  readonly self: PeerId;
  readonly name: string;
  readonly system: InternalClient;
  readonly meta: {
    readonly group: RaftGroup;
    readonly leads: boolean;
    readonly isRecovered: boolean;
    readonly applied: Assignments;
    readonly proposed: Assignments;
    propose(op: MetaOp): boolean;
  };
  readonly assets: {
    of(assignment: Assignment): LocalAsset | undefined;
    all(): Iterable<LocalAsset>;
    problemOf(assignment: Assignment): string | undefined;
  };
  readonly answers: {
    send(requester: Requester, type: string, members: Record<string, unknown>): void;
  };
  readonly questions: {
    ask(
      subject: string,
      payload: Buffer,
      timeoutMs: number,
      onAnswer: (payload: Buffer) => boolean,
    ): Promise<void>;
  };
  add(part: ClusterPart): void;
  leave(): void;
}
