import { manyGroups } from '../../../src/jetstream/replication/driver/group-rules.ts';
import { groupsPerPiece } from '../../../src/jetstream/replication/driver/raft-groups.ts';
import { sleepRules } from '../../../src/jetstream/replication/driver/sleep/member-sleep.ts';
import { silenceLimits } from '../../../src/jetstream/replication/driver/sleep/pulses.ts';
import { wakeLimits } from '../../../src/jetstream/replication/driver/sleep/wake-turns.ts';
import type { Patches } from './patches.ts';

/** A few groups behave as thousands do. With `isEager` they also sleep as soon as they are at rest. */
export function actAsThousands(patches: Patches, isEager = true): void {
  patches.assign(sleepRules, { isEager });
  patches.assign(wakeLimits, { needed: 4, background: 2 });
  patches.assign(silenceLimits, { groupsPerPulse: 1, pulsesMax: 5 });
  patches.assign(groupsPerPiece, { max: 2 });
  patches.assign(manyGroups, { from: 0 });
}
