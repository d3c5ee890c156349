/** Declared streams and consumers that do not exist. */
import { shellWord } from '../../base/shell-word.ts';
import type { MissingDeclared, ServerFacts } from '../survey/facts.ts';
import { type Finding, finding, type Place } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { assetText } from './wording.ts';

/**
 * If several servers declare the same asset, the first one counts. While a cluster forms or reloads, an asset may be
 * missing briefly.
 */
export function declaredMissing(
  servers: ReadonlyMap<string, ServerFacts>,
  lasting: Lasting,
): Iterable<Finding> {
  const found = new Map<string, Finding>();
  for (const { missingDeclared } of servers.values()) {
    for (const one of missingDeclared) {
      const key = `declared ${assetText(placeOf(one))}`;
      if (!found.has(key) && lasting.hasSettled(key)) found.set(key, missing(one));
    }
  }
  return found.values();
}

function placeOf({ account, stream, consumer }: MissingDeclared): Place {
  return { account, stream, consumer: consumer || undefined };
}

/** The restore comes first, because a reload creates an empty stream, whose publishers then use the sequences of the old one. */
function afterDeletion({ stream, consumer }: MissingDeclared): string {
  if (consumer !== '') return 'Reload the server to create it again, or remove the declaration.';
  return `To get its messages back, run tnatsd restore ${shellWord(stream)}, with --backup if no server has kept a copy. To begin with an empty stream instead, reload the server. If it is not needed, remove the declaration.`;
}

function missing(one: MissingDeclared): Finding {
  const place = placeOf(one);
  const [how, remedy] =
    one.error === ''
      ? ['was deleted', afterDeletion(one)]
      : [`could not be created: ${one.error}`, 'Fix the cause or the declaration, and reload.'];
  return finding('declared_missing', place, `The declared ${assetText(place)} ${how}.`, remedy);
}
