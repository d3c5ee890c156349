/**
 * What a mirror or source does about the result of a check (history-check.ts), and what it reports.
 *
 * | The origin | A mirror | A source |
 * | --- | --- | --- |
 * | ends before the last copied message | waits, and is `ahead` | the same |
 * | has new messages under copied sequences | has `stopped`, because it cannot store them | has `resumed` with the first of them |
 * | ended before it, and has new messages after it | has `stopped` | has `resumed` |
 * | has another history that begins nobody knows where | has `stopped` | has `restarted` with the origin's first message |
 */

import type { StreamContext } from '../stream/stream-context.ts';
import { type ConsumerStart, HistoryCheck, type LastCopied } from './history-check.ts';

export interface HistoryChange {
  readonly reaction: 'ahead' | 'stopped' | 'resumed' | 'restarted';
  /** The origin's last sequence if the copy is ahead, and otherwise the first one that is known to differ. */
  readonly sequence: number;
  /** The last sequence that was copied before. */
  readonly copied: number;
  readonly atMs: number;
}

export interface HistoryRules {
  readonly kind: 'mirror' | 'source';
  readonly source: { readonly name: string };
  /** Resolves with undefined if nothing is known to have been copied. Rejects with the error of the disk. */
  lastCopied(): Promise<LastCopied | undefined>;
  /** Only of a mirror: whether it has this message. */
  hasCopy?(sequence: number, timeNs: bigint): Promise<boolean>;
  /** Only of a mirror: the change that was saved last, perhaps by another leader. */
  readonly savedChange?: HistoryChange | undefined;
  /** Only of a mirror: a check has found a change, perhaps again, or its end. */
  onChange?(change: HistoryChange | undefined): void;
  /** Only of a source: the origin says that it is not the stream that was copied. */
  readonly isOtherStream?: boolean;
  /** Only of a source: the next consumer is to begin with the origin's first message. */
  restart?(): void;
  /** Only of a source: the origin has the last copied message. */
  onConfirmed?(sequence: number, timeNs: bigint): void;
}

/** The link is to ask for another consumer with the same check, to begin a new attempt, or to rest. */
export type Detour = 'ask' | 'again' | 'stop';

export class OriginHistory {
  /** The check of the present attempt, until it has a result. */
  check: HistoryCheck | undefined;
  change: HistoryChange | undefined;
  private hasBegun = false;
  private readonly stream: Pick<StreamContext, 'account' | 'host' | 'name'>;
  private readonly rules: HistoryRules;

  constructor(stream: OriginHistory['stream'], rules: HistoryRules) {
    this.stream = stream;
    this.rules = rules;
  }

  /** Only the last copied message ends this state. The origin may remove the messages that have shown the difference. */
  get isStopped(): boolean {
    return this.change?.reaction === 'stopped';
  }

  begin(last: LastCopied | undefined): void {
    if (!this.hasBegun) this.change = this.rules.savedChange;
    this.hasBegun = true;
    const known = last ?? (this.isStopped ? this.check?.last : undefined);
    this.check = known && new HistoryCheck(known);
    // A server that ignores the saved change has gone on copying.
    if (known === undefined || known.sequence > (this.change?.copied ?? 0)) this.endWait();
  }

  onConsumer(consumer: ConsumerStart): Detour | 'read' {
    const { check } = this;
    if (check === undefined) return 'read';
    const verdict = check.onConsumer(consumer);
    if (verdict === 'unrelated') return this.onUnrelated(check);
    if (verdict === 'ask') return verdict;
    if (this.isStopped) return consumer.delivered < check.last.sequence ? 'read' : 'stop';
    const { shortEnd } = check;
    if (shortEnd !== undefined && !this.isRecreated(shortEnd + 1))
      this.report('ahead', shortEnd, check);
    // Only a message shows a mirror whether its origin was restored or has grown.
    else if (this.rules.kind === 'source') this.endWait();
    return 'read';
  }

  /** Call it while there is a check. With `rewind`, this message and those behind it are new, whatever their sequences. */
  onMessage(
    sequence: number,
    timeNs: bigint,
    payload: Buffer,
  ): Detour | Promise<Detour> | 'read' | 'rewind' {
    const check = this.check!;
    const verdict = check.onMessage(sequence, timeNs, payload);
    if (verdict === 'copied') return 'read';
    if (verdict === 'unrelated') return this.onUnrelated(check);
    if (verdict === 'passed' && this.isStopped) return 'stop';
    if (verdict === 'passed' && this.wasShortBefore(timeNs)) {
      const isMirror = this.rules.kind === 'mirror';
      this.report(isMirror ? 'stopped' : 'resumed', check.last.sequence, check);
      if (isMirror) return 'stop';
    }
    if (verdict === 'forked' && this.rules.kind === 'mirror')
      return this.confirmFork(check, sequence, timeNs);
    this.check = undefined;
    this.endWait();
    if (verdict === 'same') this.rules.onConfirmed?.(sequence, timeNs);
    if (verdict !== 'forked') return 'read';
    if (!this.isRecreated(sequence)) this.report('resumed', sequence, check);
    return 'rewind';
  }

  /** To a source, a new stream of the same name is an ordinary event, as in nats-server. */
  private isRecreated(firstNew: number): boolean {
    return firstNew === 1 && this.rules.isOtherStream === true;
  }

  /** An origin that is being filled again is short too, but then gets messages of the past. */
  private wasShortBefore(timeNs: bigint): boolean {
    return this.change?.reaction === 'ahead' && Number(timeNs) / 1e6 >= this.change.atMs;
  }

  private endWait(): void {
    if (!this.isStopped && this.change?.reaction !== 'ahead') return;
    this.change = undefined;
    this.rules.onChange?.(undefined);
  }

  private async confirmFork(
    check: HistoryCheck,
    sequence: number,
    timeNs: bigint,
  ): Promise<Detour> {
    if (sequence < check.last.sequence && (await this.rules.hasCopy?.(sequence, timeNs))) {
      check.distrustOrder();
      return 'ask';
    }
    this.report('stopped', sequence, check);
    return 'stop';
  }

  private onUnrelated(check: HistoryCheck): Detour {
    const isMirror = this.rules.kind === 'mirror';
    this.report(isMirror ? 'stopped' : 'restarted', check.last.sequence, check);
    this.rules.restart?.();
    return isMirror ? 'stop' : 'again';
  }

  private report(
    reaction: HistoryChange['reaction'],
    sequence: number,
    { last }: HistoryCheck,
  ): void {
    const { account, host, name } = this.stream;
    const isKnown = this.change?.reaction === reaction && this.change.copied === last.sequence;
    const atMs = isKnown && reaction === 'ahead' ? this.change!.atMs : host.clock.nowMs();
    this.change = { reaction, sequence, copied: last.sequence, atMs };
    this.rules.onChange?.(this.change);
    if (isKnown) return;
    const what = describeChange(this.rules.source.name, this.change);
    host.logger.warn(`JetStream stream '${account.name} > ${name}' ${what}`);
  }
}

/** Continues a sentence that begins with the name of the copy. */
export function describeChange(
  origin: string,
  { reaction, sequence, copied }: { reaction: string; sequence: number; copied: number },
): string {
  if (reaction === 'ahead')
    return `is ahead of its origin ${origin}, which ends at sequence ${sequence}, although it was copied up to ${copied}`;
  const why = `its origin ${origin}, which has another message at sequence ${sequence} than the history that was copied up to ${copied}`;
  if (reaction === 'stopped') return `has stopped copying ${why}`;
  return reaction === 'resumed'
    ? `has continued with the new messages of ${why}`
    : `has begun again with the first message of ${why}`;
}
