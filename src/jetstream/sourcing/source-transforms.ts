/** What happens to subjects on the way from a source or into a mirror. */
import type { Random } from '../../platform/clock.ts';
import { matchesSubject } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { SubjectTransform } from '../../subject/transform.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { keepsSubject } from '../config/feature-keys.ts';
import type { StreamConfig, StreamSource } from '../config/stream-config.ts';

interface Step {
  readonly from: string;
  /** Undefined: the subject stays. */
  readonly transform: SubjectTransform | undefined;
}

export class SourceTransforms {
  private readonly steps: Step[];

  constructor(source: StreamSource, random: Random) {
    this.steps = (source.subject_transforms ?? []).map(({ src, dest }) => ({
      from: wireSubject(src === '' ? '>' : src),
      transform:
        dest === ''
          ? undefined
          : SubjectTransform.create(wireSubject(src), wireSubject(dest), { random }),
    }));
  }

  /** The first one that matches decides. */
  apply(subject: string, config: StreamConfig): string {
    for (const { from, transform } of this.steps) {
      if (transform === undefined || !matchesSubject(from, subject)) continue;
      return keepsSubject(config, subject) ? subject : transform.transform(subject);
    }
    return subject;
  }
}

/** The filters of the consumer: one as `filter_subject`, so that its name may carry it. */
export function sourceFilters(
  source: StreamSource,
): Pick<ConsumerConfig, 'filter_subject' | 'filter_subjects'> {
  const { filter_subject: filter, subject_transforms: transforms = [] } = source;
  const filters = transforms.map(({ src }) => src);
  if (filter) {
    return filters.length === 0
      ? { filter_subject: filter }
      : { filter_subject: filter, filter_subjects: filters };
  }
  if (filters.length === 1) return { filter_subject: filters[0] };
  return filters.length === 0 ? {} : { filter_subjects: filters };
}
