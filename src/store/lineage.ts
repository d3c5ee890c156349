/**
 * The lineage of an offloaded stream says which objects in the bucket are its own.
 *
 * Whenever a server begins to lead the stream, it begins an _epoch_ with a random token. The name of an object has the token of the
 * epoch of its last message. A store that was wiped or rolled back gives those sequences to another epoch, so the names alone show
 * that the objects are not its own. It then _forks_: it goes on as a new _history_, which has its own folder in the bucket.
 */
import { countOf, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import type { Random } from '../platform/clock.ts';

export interface Epoch {
  /** The last sequence before it. */
  readonly after: number;
  /** Empty if version 0.8.0 may have uploaded its messages. Then every name fits. */
  readonly token: string;
}

/** An earlier history of the stream. */
export interface Ancestor {
  readonly history: string;
  /** The stream may need its objects up to this sequence. */
  readonly through: number;
  /** False if their names do not show which of those it needs. Then they are only read, until their messages are uploaded again. */
  readonly isInherited: boolean;
}

export interface Lineage {
  /** The offload id in the configuration. It also names the first history. */
  readonly id: string;
  readonly history: string;
  readonly ancestors: readonly Ancestor[];
  /** In ascending order. Messages before the first have the empty token. */
  readonly epochs: readonly Epoch[];
  /** The store had no lineage, and its messages have not been compared with the bucket yet. */
  readonly isAssumed: boolean;
  /** While it is assumed: the place of a store that has messages, but does not know where it was used before. Otherwise empty. */
  readonly foundAt: string;
  /** It has already forked because it was detached from its cluster. */
  readonly isDetached: boolean;
  /** The number of changes, and the Raft term of the last one, which is 0 without replicas. */
  readonly serial: number;
  readonly term: number;
}

/** What the key of an object or a record says about its origin. */
export interface Stamp {
  readonly history: string;
  readonly last: number;
  /** Undefined if version 0.8.0 has written it. */
  readonly token: string | undefined;
}

export const epochsMax = 100;

export const isOffloadId = (text: string): boolean => /^[\da-f]{32}$/.test(text);

/** A lineage without ancestors or epochs. Every object whose key begins with this id counts as part of it. */
export function plainLineage(id: string): Lineage {
  return {
    id,
    history: id,
    ancestors: [],
    epochs: [],
    isAssumed: false,
    foundAt: '',
    isDetached: false,
    serial: 0,
    term: 0,
  };
}

export function tokenAt({ epochs }: Lineage, sequence: number): string {
  return epochs.findLast(({ after }) => after < sequence)?.token ?? '';
}

export function withEpoch(lineage: Lineage, epoch: Epoch): Lineage {
  const earlier = lineage.epochs.filter(({ after }) => after < epoch.after);
  return { ...lineage, epochs: [...earlier, epoch].slice(-epochsMax) };
}

/** `left` has the history that it leaves, and any others that it has learned of. */
export function fork(lineage: Lineage, left: readonly Ancestor[], random: Random): Lineage {
  const history = random.bytes(16).toString('hex');
  return {
    ...lineage,
    history,
    ancestors: [...lineage.ancestors, ...left],
    isAssumed: false,
    foundAt: '',
  };
}

/** Whether this history has written it, or has inherited it. */
export function isOfLineage(lineage: Lineage, { history, last, token }: Stamp): boolean {
  const own = tokenAt(lineage, last);
  if (own !== '' && own !== token) return false;
  return (
    history === lineage.history ||
    lineage.ancestors.some(
      (one) => one.history === history && one.isInherited && last <= one.through,
    )
  );
}

/** The current history comes first. */
export function historiesOf({ history, ancestors }: Lineage): string[] {
  return [history, ...ancestors.map((one) => one.history)];
}

/** Returns undefined for anything that is not a valid lineage. */
export function decodeLineage(value: unknown): Lineage | undefined {
  const json = objectOf(value);
  const lineage: Lineage = {
    id: textOf(json.id),
    history: textOf(json.history),
    ancestors: listOf(json.ancestors)
      .map(objectOf)
      .map(({ history, through, isInherited }) => ({
        history: textOf(history),
        through: countOf(through),
        isInherited: isInherited === true,
      })),
    epochs: listOf(json.epochs)
      .map(objectOf)
      .map(({ after, token }) => ({ after: countOf(after), token: textOf(token) })),
    isAssumed: json.isAssumed === true,
    foundAt: textOf(json.foundAt),
    isDetached: json.isDetached === true,
    serial: countOf(json.serial),
    term: countOf(json.term),
  };
  const isValid =
    [lineage.id, ...historiesOf(lineage)].every(isOffloadId) &&
    lineage.epochs.every(({ token }) => /^([\da-f]{8})?$/.test(token));
  return isValid ? lineage : undefined;
}
