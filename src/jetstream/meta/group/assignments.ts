/** The state of the meta group: all streams and consumers of the cluster, by account. */
import { ClaimedSubjects } from '../../../subject/claimed-subjects.ts';
import {
  type Assignment,
  accountOf,
  type ConsumerAssignment,
  type MetaOp,
  type StreamAssignment,
} from './assignment.ts';

interface Entry {
  readonly stream: StreamAssignment;
  readonly consumers: Map<string, ConsumerAssignment>;
}

export class Assignments {
  private readonly accounts = new Map<string, Map<string, Entry>>();
  /** By account. Only a leader asks, so they are made at the first question. */
  private readonly subjects = new Map<string, ClaimedSubjects>();

  /** Each stream before its consumers. */
  constructor(all: Iterable<Assignment> = []) {
    for (const assignment of all) this.apply({ op: 'assign', assignment });
  }

  stream(account: string, name: string): StreamAssignment | undefined {
    return this.entry(account, name)?.stream;
  }

  consumer(account: string, stream: string, name: string): ConsumerAssignment | undefined {
    return this.entry(account, stream)?.consumers.get(name);
  }

  /** The consumer if one is named, and otherwise the stream. */
  find(account: string, stream: string, consumer?: string): Assignment | undefined {
    const entry = this.entry(account, stream);
    return consumer === undefined ? entry?.stream : entry?.consumers.get(consumer);
  }

  /** What has the name of this one now. */
  current(one: Assignment): Assignment | undefined {
    return this.find(accountOf(one), one.stream, one.kind === 'stream' ? undefined : one.name);
  }

  *streams(account: string): Generator<StreamAssignment> {
    for (const { stream } of this.accounts.get(account)?.values() ?? []) yield stream;
  }

  consumers(account: string, stream: string): Iterable<ConsumerAssignment> {
    return this.entry(account, stream)?.consumers.values() ?? [];
  }

  consumerCount(account: string, stream: string): number {
    return this.entry(account, stream)?.consumers.size ?? 0;
  }

  /** Does one of the filters overlap a subject of a stream other than `except`? */
  isSubjectTaken(account: string, filters: readonly string[], except: string | undefined): boolean {
    if (!this.accounts.has(account)) return false;
    let claimed = this.subjects.get(account);
    if (claimed === undefined) {
      this.subjects.set(account, (claimed = new ClaimedSubjects()));
      for (const { stream, config } of this.streams(account)) claimed.set(stream, config.subjects);
    }
    return claimed.collides(filters, except);
  }

  /** Of all accounts; each stream before its consumers. */
  *all(): Generator<Assignment> {
    for (const streams of this.accounts.values()) {
      for (const { stream, consumers } of streams.values()) {
        yield stream;
        yield* consumers.values();
      }
    }
  }

  private entry(account: string, stream: string): Entry | undefined {
    return this.accounts.get(account)?.get(stream);
  }

  /** False: it is about something that is not there, and has changed nothing. */
  apply({ op, assignment }: MetaOp): boolean {
    if (assignment.kind === 'consumer') return this.applyToConsumer(op, assignment);
    const account = accountOf(assignment);
    const streams = this.accounts.get(account) ?? new Map<string, Entry>();
    const known = streams.get(assignment.stream);
    if (known === undefined && op !== 'assign') return false;
    if (op === 'remove') streams.delete(assignment.stream);
    else
      streams.set(assignment.stream, {
        stream: assignment,
        consumers: known?.consumers ?? new Map(),
      });
    const { subjects } = streams.get(assignment.stream)?.stream.config ?? {};
    this.subjects.get(account)?.set(assignment.stream, subjects);
    this.accounts.set(account, streams);
    if (streams.size === 0) {
      this.accounts.delete(account);
      this.subjects.delete(account);
    }
    return true;
  }

  private applyToConsumer(op: MetaOp['op'], assignment: ConsumerAssignment): boolean {
    const consumers = this.entry(accountOf(assignment), assignment.stream)?.consumers;
    if (consumers === undefined) return false;
    if (op !== 'remove') {
      consumers.set(assignment.name, assignment);
      return true;
    }
    const known = consumers.get(assignment.name);
    return known !== undefined && isSameAsset(known, assignment) && consumers.delete(known.name);
  }
}

/** Of two with one name: not one that was deleted and another that was made afterwards. */
export function isSameAsset(one: Assignment, other: Assignment): boolean {
  return one.created === other.created || one.group.name === other.group.name;
}
