/**
 * Carries out the plan for one name, step by step. Each step is planned from the facts of that moment, and leaves
 * files from which a start plans the rest: so neither a crash nor an op that comes meanwhile needs a way of its own.
 */
import { invariant } from '../../../base/invariant.ts';
import type { AssetId } from '../../context/owner-file.ts';
import { idOf } from '../group/asset-id.ts';
import type { Assignment, StreamAssignment } from '../group/assignment.ts';
import type { Departure } from '../group/tombstones.ts';
import { MissingData } from '../loss/missing-data.ts';
import { holdersOf, isSameSet } from '../place/peer-sets.ts';
import type { Assigned, Facts, Stored, Tenure } from './facts.ts';
import type { History } from './history.ts';
import { type Deletion, plan, type Step } from './plan.ts';
import { mayBePutBack } from './put-back.ts';

/** What streams and consumers do in their own ways. All reject with the error of the disk. */
export interface Steps<A extends Assignment> {
  readonly kind: A['kind'];
  readonly history: History;
  /** For tombstones; see `consumerScope`. */
  readonly scope: string;
  /** To whatever servers. */
  assigned(): A | undefined;
  stored(): Promise<Stored | undefined>;
  /** Makes it if it is not stored, and has it follow the assignment. */
  run(wanted: A): Promise<void>;
  delete(because: Deletion): Promise<void>;
  /** Only streams have this. It is called instead of `delete` for files that an operator may have put back. */
  keepDeleted?(because: Deletion): Promise<void>;
  quarantine(): Promise<void>;
  /** Of streams. Resolves when this server has applied what the leader has assigned; rejects with its refusal. */
  offer?(): Promise<void>;
  runsElsewhere(wanted: A): Promise<boolean>;
  /** What an operator can do when its files are in doubt. */
  readonly advice: string;
}

/** What this server knows of its cluster. */
export interface ClusterKnowledge {
  readonly self: string;
  /** The assignments are not those of the past, and the server is not stopping. */
  mayAct(): boolean;
  isCaughtUp(): boolean;
  hasGroupFolder(name: string): boolean;
  mayBeUncreated(stream: StreamAssignment, tenure: Tenure | undefined): boolean;
  tombstoneOf(scope: string, id: AssetId): Departure | undefined;
  hasAskedForTombstones(): boolean;
  askForTombstones(): Promise<void>;
}

/** `waiting`: for a meta leader. `interrupted`: to be run again when `mayAct`. */
export type Outcome = 'done' | 'waiting' | 'interrupted';

/** Rejects with the reason for which the stream or consumer is offline. */
export async function reconcile<A extends Assignment>(
  steps: Steps<A>,
  view: ClusterKnowledge,
): Promise<Outcome> {
  let asked: { of: A; runsElsewhere: boolean } | undefined;
  for (;;) {
    const stored = await steps.stored();
    if (!view.mayAct()) return 'interrupted';
    const assignment = steps.assigned();
    const runsElsewhere = asked?.of === assignment ? asked?.runsElsewhere : undefined;
    const facts: Facts = { ...factsOf(steps, assignment, view), stored, runsElsewhere };
    const step = plan(facts);
    assertSafe(step, facts);
    switch (step.action) {
      case 'wait':
        return 'waiting';
      case 'none':
        steps.history.settle();
        return 'done';
      case 'keep':
      case 'create':
        steps.history.settle();
        await steps.run(assignment!);
        return 'done';
      case 'offline':
        if (step.because === 'missing') throw new MissingData(assignment!.stream);
        throw new Error(step.because === 'doubt' ? steps.advice : stored?.unreadable);
      case 'delete':
        if (steps.keepDeleted && mayBePutBack(facts, step.because))
          await steps.keepDeleted(step.because);
        else await steps.delete(step.because);
        break;
      case 'quarantine':
        await steps.quarantine();
        break;
      case 'offer':
        await steps.offer?.();
        break;
      case 'ask':
        if (step.about === 'tombstones') await view.askForTombstones();
        else asked = { of: assignment!, runsElsewhere: await steps.runsElsewhere(assignment!) };
    }
  }
}

/** What every plan promises, whatever the facts are. It is checked here once more, just before files are changed. */
function assertSafe({ action }: Step, { stored, assigned, isCaughtUp }: Facts): void {
  if (action === 'keep' || action === 'create')
    invariant(assigned?.isHere === true, 'only what is assigned to this server runs here');
  if (action === 'create') invariant(stored === undefined, 'nothing begins empty over files');
  if (action !== 'delete' && action !== 'quarantine') return;
  invariant(stored !== undefined, 'only what is stored leaves the store');
  invariant(
    stored.recorded !== 'offered',
    'files that are offered to the cluster stay in the store',
  );
  if (action === 'delete' && !stored.isRunning && !stored.isFromBackup)
    invariant(
      isCaughtUp,
      'files found at the start are deleted only after the server has caught up',
    );
}

function factsOf<A extends Assignment>(
  { kind, history, scope }: Steps<A>,
  assignment: A | undefined,
  view: ClusterKnowledge,
): Omit<Facts, 'stored' | 'runsElsewhere'> {
  return {
    kind,
    assigned: assignment && assignedOf(assignment, history.tenures.at(-1), view),
    tenures: history.tenures,
    isCaughtUp: view.isCaughtUp(),
    tombstoneOf: (id) => view.tombstoneOf(scope, id),
    hasAskedForTombstones: view.hasAskedForTombstones(),
  };
}

function assignedOf(
  assignment: Assignment,
  tenure: Tenure | undefined,
  view: ClusterKnowledge,
): Assigned {
  const { group } = assignment;
  const isOnlyCopy =
    (assignment.kind === 'stream' || Boolean(assignment.config.durable_name)) &&
    assignment.unsupported === undefined &&
    group.store === 'file' &&
    isSameSet(holdersOf(group), [view.self]);
  return {
    id: idOf(assignment),
    isHere: group.peers.includes(view.self),
    isShared: holdersOf(group).some((peer) => peer !== view.self),
    hasGroupFolder: view.hasGroupFolder(group.name),
    isOnlyCopy,
    mayBeUncreated:
      isOnlyCopy && assignment.kind === 'stream' && view.mayBeUncreated(assignment, tenure),
  };
}
