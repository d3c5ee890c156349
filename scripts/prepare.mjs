// What npm runs when it has installed the packages of this folder, which it also does in its own clone for `npm install git+…`.
// It is `postprepare`, because npm warns the users of a package that has a script named `prepare`.
// Sources with errors in their types do not keep anybody from installing; `prepack` is strict.
import { isInstalled } from './install.mjs';
import { ensureBuilt } from './setup.mjs';

await ensureBuilt();
if (isInstalled()) {
  const { ensureTypes } = await import('./build-types.mjs');
  await ensureTypes();
}
