import { decodeIndexDbInSteps, type IndexDb, type SubjectVisitor } from '../format/index-db.ts';

/** Versions 1 to 4. Throws StoreFormatError; what was visited until then is void. */
export function decodeIndexDb(content: Buffer, onSubject: SubjectVisitor): IndexDb {
  const steps = decodeIndexDbInSteps(content, onSubject);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
