import { textOf } from '../../base/foreign-json.ts';
import { SmallFile } from '../../store/small-file.ts';

/** A folder that has come back from the quarantine names its entry there, so that a repeated restore finds its work done. */
export const restoredNote = new SmallFile<{ readonly entry?: string }>({
  name: 'restored.tnatsd',
  ifMissing: {},
  ifDamaged: {},
  decode: ({ entry }) => (textOf(entry) === '' ? undefined : { entry: textOf(entry) }),
});
