import { test } from 'node:test';
import { checkAutomaticLevels } from './slow-link.ts';

for (const kind of ['route', 'leafnode'] as const) {
  test(`s2_auto follows the round trip of a ${kind}`, (t) =>
    checkAutomaticLevels(t, ['tnatsd', 'tnatsd'], kind));
}
