import { test } from 'node:test';
import { checkForeignNames, wayNames } from './foreign-names.ts';

for (const way of wayNames) {
  test(`names and subjects beyond ASCII cross a ${way}, and are shown as they are`, (t) =>
    checkForeignNames(t, ['tnatsd', 'tnatsd'], way));
}
