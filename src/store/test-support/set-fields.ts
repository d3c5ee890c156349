import type { SubjectIndex, SubjectRow } from '../format/subject-index.ts';

export function setFields(index: SubjectIndex, entry: number, fields: Partial<SubjectRow>): void {
  index.save(Object.assign(index.edit(entry), fields));
}
