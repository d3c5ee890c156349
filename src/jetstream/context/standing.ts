/**
 * Whether a member of a Raft group may vote, lead and serve. It may do what every reason that holds allows.
 *
 * - To vote is to take part in Raft at all: the member stores entries, votes, and responds.
 * - A caretaker is elected only to pass its log on (raft/elect.ts), so that is allowed where the log is sound.
 * - To serve is to count as current. A replica can still withhold reads, as a stream does while it lacks messages.
 *
 * Doubt and joining are not reasons here, because they are durable, and Raft's own rules begin and end them.
 */
import { LazySet } from '../../base/lazy-collections.ts';

interface Rights {
  readonly votes: boolean;
  readonly leads: 'as caretaker' | 'never';
  readonly serves: boolean;
}

const rights = {
  /** The state of its stream's replica does not let it lead (replica-state.ts). */
  lacksMessages: { votes: true, leads: 'as caretaker', serves: true },
  /** The other replicas of its consumer agree on a different state. */
  outvoted: { votes: true, leads: 'as caretaker', serves: true },
  wrongClock: { votes: true, leads: 'as caretaker', serves: true },
  /** The disk of its server is full, or refuses writes. */
  badDisk: { votes: true, leads: 'as caretaker', serves: true },
  /** Its server is much slower than others. */
  slow: { votes: true, leads: 'as caretaker', serves: true },
  /** It repeats a disk operation that an entry needs. */
  waitsForDisk: { votes: true, leads: 'as caretaker', serves: false },
  /** Its state machine has thrown, and applies nothing until the next start. */
  failed: { votes: true, leads: 'as caretaker', serves: false },
  /** The meta group of a leaf node leaves the lead to its hub. */
  extendsHub: { votes: true, leads: 'never', serves: true },
  cutOffFromHub: { votes: true, leads: 'never', serves: true },
  /** The server is about to stop, or the group is being dissolved. */
  leaving: { votes: true, leads: 'never', serves: true },
  closing: { votes: true, leads: 'never', serves: true },
  /** An assertion has failed, so nothing that it knows can be trusted. */
  halted: { votes: false, leads: 'never', serves: false },
  closed: { votes: false, leads: 'never', serves: false },
} as const satisfies Record<string, Rights>;

export type Reason = keyof typeof rights;

export class Standing {
  /** Only `set` changes these. They are fields because they are read for every entry. */
  mayVote = true;
  mayLead = true;
  mayBeCaretaker = true;
  mayServe = true;
  private readonly reasons = new LazySet<Reason>();

  has(reason: Reason): boolean {
    return this.reasons.has(reason);
  }

  set(reason: Reason, holds: boolean): void {
    if (holds) this.reasons.add(reason);
    else this.reasons.delete(reason);
    const all = [...this.reasons].map((one) => rights[one]);
    this.mayVote = all.every(({ votes }) => votes);
    this.mayLead = all.length === 0;
    this.mayBeCaretaker = all.every(({ leads }) => leads === 'as caretaker');
    this.mayServe = all.every(({ serves }) => serves);
  }
}
