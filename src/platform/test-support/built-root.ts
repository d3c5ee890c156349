/** For tests of what is shipped: importing this builds dist/ if the sources have changed. `npm test` has done that already. */
import { execFileSync } from 'node:child_process';
import { projectRoot } from '../../base/test-support/project-root.ts';

if (process.env['TNATSD_IS_BUILT'] !== '1') {
  execFileSync(process.execPath, ['scripts/build.mjs'], {
    cwd: projectRoot,
    stdio: ['ignore', 2, 2],
  });
  // As in `testEnv` of scripts/setup.mjs.
  process.env['XDG_STATE_HOME'] = '/dev/null';
}

/** The project's folder, in which bin/ and dist/ can be used. */
export const builtRoot: string = projectRoot;
