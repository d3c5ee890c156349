/** A stream applies its subject transform to added messages too, although the saved ones have been through it already. */
import { type Json, objectOf, textOf } from '../../../base/foreign-json.ts';
import { transformed } from '../../../jetstream/stream/ingest-rules.ts';
import { NodeRandom } from '../../../platform/node/node-random.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { SubjectTransform } from '../../../subject/transform.ts';

/** Returns the subject that a message must have, so that the stream stores it under `stored`. Undefined: none was found. */
export type Preimages = (stored: string) => string | undefined;

/** `config` is that of the stream. */
export function preimagesOf(config: Json): Preimages {
  const { src, dest } = objectOf(config.subject_transform);
  const [from, to] = [wireSubject(textOf(src)), wireSubject(textOf(dest))];
  const transform = SubjectTransform.create(from, to, { random: new NodeRandom() });
  if (transform === undefined) return (stored) => stored;
  const isRandom = /\{\{\s*random/i.test(to);
  const reverse = transform.reverse();
  return (stored) =>
    [reverse && transformed(reverse, stored), stored].find((subject) => {
      if (subject === undefined) return false;
      const result = transformed(transform, subject);
      return result === undefined ? subject === stored : result === stored && !isRandom;
    });
}
