import { countOf, listOf, textOf } from '../../base/foreign-json.ts';
import { SmallFile } from '../../store/small-file.ts';

/** The folder in `strays` of a copy that was made from the bucket begins with this. */
export const bucketFolderPrefix = 'bucket-';

export interface RestoredNote {
  /** The entry of the quarantine from which the folder has come back. */
  readonly entry?: string | undefined;
  /** What else was restored into the stream (cli/backup/restore-receipts.ts). */
  readonly receipts?: readonly string[];
  /** The stream continues after this sequence (sequence-gap.ts). It is noted before the folder enters the store, so no crash can prevent that. */
  readonly gapEnd?: number | undefined;
}

/** By this file in the folder of a stream, a repeated restore finds its work done. */
export const restoredNote = new SmallFile<RestoredNote>({
  name: 'restored.tnatsd',
  ifMissing: {},
  ifDamaged: {},
  decode: ({ entry, receipts, gapEnd }) => ({
    entry: textOf(entry) || undefined,
    receipts: listOf(receipts).map(textOf),
    gapEnd: countOf(gapEnd) || undefined,
  }),
});
