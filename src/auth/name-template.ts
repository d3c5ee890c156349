/** `{{name()}}` in a user's permissions, which stands for the user's name. */
import { entriesOf, noRight } from './permission-entries.ts';
import type { PermissionsInput, SubjectPermissionInput } from './permissions.ts';

export const nameTemplate = '{{name()}}';
/** A name must not make a rule wider than its author meant. */
const usableName = /^(?![$_])[^.*>\s\p{Cc}\p{Cs}]+$/u;

export function hasNameTemplate(given: PermissionsInput): boolean {
  return entriesOf(given).some((entry) => entry.includes(nameTemplate));
}

/** With a name that cannot be part of a subject, an entry allows nothing, or denies everything. */
export function withName(given: PermissionsInput, name: string): PermissionsInput {
  const fill = (entry: string, otherwise: string): string => {
    if (!entry.includes(nameTemplate)) return entry;
    return usableName.test(name) ? entry.split(nameTemplate).join(name) : otherwise;
  };
  const filled = (rule: SubjectPermissionInput | undefined): SubjectPermissionInput | undefined =>
    rule && {
      allow: rule.allow?.map((entry) => fill(entry, noRight)),
      deny: rule.deny?.map((entry) => fill(entry, '>')),
    };
  return { ...given, publish: filled(given.publish), subscribe: filled(given.subscribe) };
}
