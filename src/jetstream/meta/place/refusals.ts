/** Why servers were not chosen, in nats-server's words and order. */
import type { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';

const reasons = [
  'peer offline',
  'exclude tag set',
  'insufficient storage',
  'server tag not unique',
  'miscellaneous issue',
  'jetstream not enabled in cluster',
] as const;

export class Refusals {
  private readonly found = new Set<string>();
  private readonly lacks = new Set<string>();
  private readonly tags = { 'not matched': new Set<string>(), excluded: new Set<string>() };

  /** Returns false, for who asks whether a server fits. */
  add(reason: (typeof reasons)[number]): false {
    this.found.add(reason);
    return false;
  }

  /** As it stands in the placement: with `!` it is excluded. */
  addTag(tag: string): false {
    if (tag.startsWith('!')) this.tags.excluded.add(tag.slice(1));
    else this.tags['not matched'].add(tag);
    return false;
  }

  /** See `lackOf`. */
  addLack(lack: string): false {
    this.lacks.add(lack);
    return false;
  }

  error(): ApiError {
    const parts = [
      'no suitable peers for placement',
      ...reasons.filter((one) => this.found.has(one)),
      ...this.lacks,
    ];
    for (const [how, tags] of Object.entries(this.tags)) {
      if (tags.size > 0) parts.push(`tags ${how} ['${[...tags].join("', '")}']`);
    }
    return apiError('JSClusterNoPeers', parts.join(', '));
  }
}
