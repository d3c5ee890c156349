import type { Clock } from '../../platform/clock.ts';
import { silentLogger } from '../../platform/logger.ts';
import { Faults } from '../faults.ts';

/** For fake hosts: every exception is thrown on. */
export function strictFaults(clock: Clock): Faults {
  return new Faults({ clock, logger: silentLogger, containsFaults: false, recover() {} });
}
