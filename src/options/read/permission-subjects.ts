import { goQuote } from '../../base/go-quote.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { SubjectPermission } from '../types.ts';

/** What is wrong with the subjects of a permission, as nats-server words it; undefined when nothing is. */
export function permissionSubjectsProblem(
  subjects: readonly string[] | undefined,
  queues: boolean,
): string | undefined {
  for (const subject of subjects ?? []) {
    if (isValidSubject(subject)) continue;
    const [first = '', queue = '', ...more] = subject.split(/\s+/).filter((word) => word !== '');
    if (!queues || queue === '' || more.length > 0) {
      return `subject ${goQuote(subject)} is not a valid subject`;
    }
    if (!isValidSubject(first)) return `subject ${goQuote(first)} is not a valid subject`;
    if (!isValidSubject(queue)) return `queue ${goQuote(queue)} is not a valid queue`;
  }
  return undefined;
}

/** The same for both lists of a permission, after its name and that of the list. */
export function permissionProblem(
  name: string,
  permission: SubjectPermission | undefined,
  queues: boolean,
): string | undefined {
  for (const list of ['allow', 'deny'] as const) {
    const problem = permissionSubjectsProblem(permission?.[list], queues);
    if (problem !== undefined) return `${name} ${list}: ${problem}`;
  }
  return undefined;
}
