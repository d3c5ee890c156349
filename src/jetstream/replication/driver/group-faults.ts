/** What a member of a Raft group does when its disk, its state machine or an assertion fails, or its log conflicts with the leader's. */
import { errorText } from '../../../base/error-text.ts';
import type { InvariantError } from '../../../base/invariant.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { PeerId } from '../../../raft/words.ts';
import { DiskRetries } from './disk-retries.ts';
import type { OpenedGroup, RaftGroup } from './raft-group.ts';
import type { RaftGroupHost } from './raft-groups.ts';

type Member = Pick<
  RaftGroup,
  'name' | 'core' | 'queue' | 'snapshots' | 'standing' | 'abstain' | 'act'
>;

export class GroupFaults {
  /** Why the member has stopped applying entries. */
  error: string | undefined;
  readonly retries: DiskRetries;
  private readonly logger: Logger;
  private readonly opened: Pick<OpenedGroup, 'files' | 'machine'>;
  private readonly member: Member;
  /** The leader that was found to contradict this member. */
  private contradicted: PeerId | undefined;

  constructor({ timers, logger }: RaftGroupHost, { files, machine }: OpenedGroup, member: Member) {
    this.opened = { files, machine };
    this.logger = logger;
    this.member = member;
    this.retries = new DiskRetries(timers, (error) => this.onDiskError(error));
  }

  private onDiskError(error: string | undefined): void {
    const { name, standing } = this.member;
    if (standing.has('closed') || standing.has('closing')) return;
    if (error === undefined) this.logger.notice(`Raft group ${name} no longer waits for the disk`);
    else
      this.logger.error(
        `Raft group ${name} waits for the disk, and does not lead on this server meanwhile: ${error}`,
      );
    void this.member.abstain('waitsForDisk', error !== undefined);
  }

  /** An entry that waits for the disk stays unapplied, so that the next start applies it. */
  stopRetries(): void {
    if (this.retries.error !== undefined) void this.member.queue.stop();
    this.retries.stop();
  }

  /** The state machine has thrown, so it no longer has what the others have. */
  onFailed(error: Error): void {
    this.error = errorText(error);
    this.logger.error(`Raft group ${this.member.name} has stopped applying entries: ${this.error}`);
    void this.member.abstain('failed');
  }

  /** To the others it is as if this server had crashed. Its files stay as they are for the next start. */
  onBug(error: InvariantError): void {
    this.member.standing.set('halted', true);
    this.error = error.message;
    this.logger.error(
      `Raft group ${this.member.name} is stopped until this server restarts, because of a bug in tnatsd. Please report it: ${error.stack}`,
    );
  }

  onConflict(): void {
    const { name, core, queue } = this.member;
    const isIdle = !queue.isWaiting && queue.applied === core.commitIndex;
    if (isIdle && this.opened.machine.beginAgain?.() === true) this.forgetLog();
    if (core.conflict === undefined || this.contradicted === core.leader) return;
    this.contradicted = core.leader;
    this.logger.error(
      `Raft group ${name} cannot follow its leader ${core.leader}, because the leader's log conflicts with entry ${core.conflict}, which is committed on this server. ` +
        'Either servers that did not know each other elected separate leaders, or the group was rescued without this server. ' +
        'Stop the servers that have the wrong data, and start them with an empty store',
    );
  }

  private forgetLog(): void {
    const { member } = this;
    this.logger.warn(
      `Raft group ${member.name} had a different leader before ${member.core.leader}, and has no data from that leader: the log on this server is reset`,
    );
    this.opened.files.clear();
    member.queue.restart();
    member.snapshots.restart();
    member.act((core) => core.forgetLog());
  }
}
