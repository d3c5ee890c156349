/**
 * The streams that went on although they may have lost acknowledged data, as this server has noticed it. Each note is a finding,
 * and is kept in a file until an operator dismisses it or its stream is deleted.
 */
import { Buffer } from 'node:buffer';
import { countOf, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Timer } from '../../../platform/clock.ts';
import { SmallFile } from '../../../store/small-file.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import type { JetStream } from '../../local/jetstream.ts';
import { type LossCause, lossCauses, lossText } from '../../recovery/loss-causes.ts';
import { dismissLossesSubject } from '../../recovery/recovery-protocol.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import { type Assignment, accountOf, labelOf } from '../group/assignment.ts';
import type { Assignments } from '../group/assignments.ts';
import { mayMissMajority } from './given-up.ts';

export interface PossibleLoss {
  /** Both are empty if the note is not about a single stream. */
  readonly account: string;
  readonly stream: string;
  /** Tells the stream from others that had its name. */
  readonly sync: string;
  readonly cause: LossCause;
  /** When it was noticed first. */
  readonly atMs: number;
}

interface LossesParts {
  readonly js: JetStream;
  readonly system: InternalClient;
  readonly meta: {
    readonly applied: Assignments;
    readonly hasCaughtUp: boolean;
    readonly group: RaftGroup;
  };
}

/** One more note stands for all further streams. */
export const lossLimits = { notesMax: 900 };
const retryMs = 5000;
const noStream = { account: '', stream: '', sync: '' } as const;

const file = new SmallFile<readonly PossibleLoss[] | 'damaged'>({
  name: 'losses.tnatsd',
  ifMissing: [],
  ifDamaged: 'damaged',
  decode: ({ losses }) => (Array.isArray(losses) ? listOf(losses).map(decodeNote) : undefined),
  encode: (losses) => ({ losses }),
});

function decodeNote(value: unknown): PossibleLoss {
  const { account, stream, sync, cause, atMs } = objectOf(value);
  return {
    account: textOf(account),
    stream: textOf(stream),
    sync: textOf(sync),
    cause: lossCauses.find((one) => one === cause) ?? 'unlisted',
    atMs: countOf(atMs),
  };
}

export class PossibleLosses {
  private readonly parts: LossesParts;
  private notes: readonly PossibleLoss[] = [];
  private saving: Promise<boolean> | undefined;
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(parts: LossesParts) {
    this.parts = parts;
  }

  /** Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { js, system } = this.parts;
    const { disk, clock, systemAccount } = js.host;
    const read = await file.read(disk, `${js.storeDir}/${systemAccount.name}`);
    this.notes =
      read === 'damaged'
        ? [{ ...noStream, cause: 'unlisted', atMs: Math.ceil(clock.nowMs()) }]
        : read;
    system.subscribe(dismissLossesSubject, (_subject, reply) => void this.dismissAll(reply));
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.clear();
  }

  onMetaLeader(leads: boolean): void {
    if (!leads) return;
    const { isRescued, quorum, members } = this.parts.meta.group.core;
    if (isRescued && mayMissMajority(quorum, members.size)) this.add('rescue');
  }

  get all(): readonly PossibleLoss[] {
    const { applied, hasCaughtUp } = this.parts.meta;
    return this.notes.filter(
      ({ account, stream, sync }) =>
        stream === '' || !hasCaughtUp || applied.stream(account, stream)?.sync === sync,
    );
  }

  has(account: string, stream: string): boolean {
    return this.all.some((one) => one.account === account && one.stream === stream);
  }

  /** A consumer is noted under its stream. Without an assignment it is about the meta group. */
  add(cause: LossCause, assignment?: Assignment): void {
    const { js, meta } = this.parts;
    const { logger, clock } = js.host;
    const what = assignment ? `${assignment.kind} '${labelOf(assignment)}'` : 'cluster';
    logger.error(`JetStream ${what} may have lost what was acknowledged: ${lossText(cause)}`);
    const ofStream = assignment && meta.applied.stream(accountOf(assignment), assignment.stream);
    const place = ofStream
      ? { account: accountOf(ofStream), stream: ofStream.stream, sync: ofStream.sync }
      : noStream;
    const note = { ...place, cause, atMs: Math.ceil(clock.nowMs()) };
    if (this.isNoted(note)) return;
    this.notes = this.all;
    const isListed = this.notes.length < lossLimits.notesMax || ofStream === undefined;
    const kept = isListed ? note : { ...note, ...noStream, cause: 'unlisted' as const };
    if (!this.isNoted(kept)) void this.replace([...this.notes, kept]);
  }

  private isNoted({ account, stream, sync, cause }: PossibleLoss): boolean {
    return this.notes.some(
      (one) =>
        one.sync === sync &&
        one.cause === cause &&
        one.stream === stream &&
        one.account === account,
    );
  }

  /** Resolves with whether that is durable. */
  dismiss(account: string, stream: string): Promise<boolean> {
    return this.replace(this.all.filter((one) => one.account !== account || one.stream !== stream));
  }

  private async dismissAll(reply: string): Promise<void> {
    const { js, system } = this.parts;
    const { logger, serverName: server } = js.host;
    const dismissed = this.all.length;
    const isDurable = await this.replace([]);
    if (dismissed > 0) logger.warn('JetStream no longer reports its possible losses, as requested');
    const error = isDurable ? undefined : 'the server cannot write: check its disk';
    if (isValidLiteralSubject(reply))
      system.publish(reply, Buffer.from(JSON.stringify({ server, dismissed, error })));
  }

  /** The changes of one turn share a write. */
  private replace(notes: readonly PossibleLoss[]): Promise<boolean> {
    this.notes = notes;
    return (this.saving ??= Promise.resolve().then(() => this.save()));
  }

  private async save(): Promise<boolean> {
    const { committer, host } = this.parts.js;
    this.saving = undefined;
    this.timer?.clear();
    if (await file.commit(committer, host.systemAccount.name, this.notes)) return true;
    this.timer?.clear();
    if (!this.isStopped) this.timer = host.timers.after(retryMs, () => void this.save());
    return false;
  }
}
