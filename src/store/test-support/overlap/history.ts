/**
 * The changes that a test has asked of a store since it was last at rest, and what the obvious store
 * (stream-store-model.ts) makes of them when it does one after the other.
 */
import assert from 'node:assert/strict';
import type { StoreConfig } from '../../stream-store.ts';
import { type ModelOp, type SizeOf, StreamStoreModel } from '../stream-store-model.ts';

export interface Change {
  readonly text: string;
  readonly ops: readonly ModelOp[];
  /** An expiry removes the messages that are due, up to the one at which the store has stopped. */
  readonly expiry?: { readonly ns: bigint; through: number };
  /** A crash may forget it, although a later message is on disk. That is true of deletes, expiries and configurations. */
  readonly mayBeOvertaken: boolean;
  /** The tick at which the store has confirmed it. */
  confirmedAt: number;
  /** It is a message or a configuration that the store was allowed to confirm before its removals, because it lagged. */
  mayLag?: () => boolean;
  /** Compares what the store has said with the state before the change. */
  check?: (before: StreamStoreModel) => void;
}

export interface Outcome {
  readonly sequences: readonly number[];
  readonly last: number;
  readonly config: StoreConfig;
}

export const never = Number.POSITIVE_INFINITY;

export class History {
  /** The state before the changes. */
  model: StreamStoreModel;
  changes: Change[] = [];
  private readonly sizeOf: SizeOf;

  constructor(config: StoreConfig, sizeOf: SizeOf) {
    this.model = new StreamStoreModel(config, sizeOf);
    this.sizeOf = sizeOf;
  }

  /** All changes have ended. `removedAt` tells when the store has removed a message. */
  finish(removedAt: (sequence: number) => number): void {
    const { model } = this;
    for (const change of this.changes) {
      change.check?.(model);
      const before = model.msgs.map(({ sequence }) => sequence);
      apply(model, change, change.expiry?.through);
      if (change.mayLag?.() === true) continue;
      const left = new Set(model.msgs.map(({ sequence }) => sequence));
      for (const sequence of before.filter((one) => !left.has(one))) {
        const what = `${change.text} was confirmed before it had removed ${sequence}`;
        assert.ok(removedAt(sequence) <= change.confirmedAt, what);
      }
    }
    this.begin(model);
  }

  /**
   * The store has crashed, and has this state after its start. That must be the result of the changes up to some point,
   * with every confirmed one among them, and none of them half done.
   */
  crash(found: Outcome): void {
    const { changes } = this;
    const confirmed = changes.findLastIndex((change) => change.confirmedAt < never);
    const kept = changes.findLastIndex((one) => one.mayBeOvertaken && one.confirmedAt < never);
    for (let end = changes.length; end > confirmed; end--) {
      for (let done = end; done > kept; done--) {
        if (done < end && !changes[done]!.mayBeOvertaken) continue;
        const chosen = changes.slice(0, end).filter((one, i) => i < done || !one.mayBeOvertaken);
        const model = this.explain(chosen, found);
        if (model !== undefined) {
          this.begin(model);
          return;
        }
      }
    }
    const all = this.play(changes, undefined).msgs.map(({ sequence }) => sequence);
    const extra = found.sequences.filter((one) => !all.includes(one));
    const lacking = all.filter((one) => !found.sequences.includes(one));
    assert.fail(
      `no order explains the state after the crash: it ends at ${found.last}, has [${extra}] more and [${lacking}] less than all changes leave`,
    );
  }

  private explain(chosen: readonly Change[], found: Outcome): StreamStoreModel | undefined {
    const open = chosen.find(({ expiry, confirmedAt }) => expiry && confirmedAt === never)?.expiry;
    const ends = [open?.through];
    if (open !== undefined) {
      const known = [...this.model.msgs.map(({ sequence }) => sequence), ...newSequences(chosen)];
      ends.push(...known.filter((one) => one > open.through && !found.sequences.includes(one)));
    }
    for (const through of ends) {
      const model = this.play(chosen, through);
      const sequences = model.msgs.map(({ sequence }) => sequence);
      const isSame = model.last === found.last && model.config === found.config;
      if (isSame && sequences.join() === found.sequences.join()) return model;
    }
    return undefined;
  }

  /** `openThrough`: where the expiry that is not confirmed has stopped. */
  private play(changes: readonly Change[], openThrough: number | undefined): StreamStoreModel {
    const model = new StreamStoreModel(this.model.config, this.sizeOf);
    model.msgs = [...this.model.msgs];
    model.last = this.model.last;
    for (const change of changes) {
      apply(model, change, change.confirmedAt < never ? change.expiry?.through : openThrough);
    }
    return model;
  }

  private begin(model: StreamStoreModel): void {
    model.heard = [];
    this.model = model;
    this.changes = [];
  }
}

function newSequences(changes: readonly Change[]): number[] {
  return changes.flatMap(({ ops }) =>
    ops.flatMap((op) => (op.kind === 'message' ? [op.msg.sequence] : [])),
  );
}

function apply(model: StreamStoreModel, { ops, expiry }: Change, through = 0): void {
  for (const op of ops) model.apply(op);
  if (expiry === undefined) return;
  for (const { sequence, ns } of [...model.msgs]) {
    if (sequence <= through && ns <= expiry.ns)
      model.apply({ kind: 'remove', sequence, reason: 'age' });
  }
}
