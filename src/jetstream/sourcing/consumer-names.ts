/** The names of the consumers that a stream's mirror and sources make on their origins, as nats-server has them. */

import { nameHash } from '../../base/name-hash.ts';
import { sourceName } from '../config/source-name.ts';
import type { StreamSource } from '../config/stream-config.ts';
import type { StreamContext } from '../stream/stream-context.ts';

/** The stream that has the mirror or the sources. */
export type Reader = Pick<StreamContext, 'name' | 'account'>;

/** Names a stream among all that may read from the same one. */
function stableId({ name, account }: Reader): string {
  const { domain } = account.js;
  return nameHash(`${name} ${account.name}${domain === '' ? '' : ` ${domain}`}`);
}

export function mirrorConsumerName(reader: Reader): string {
  return `JS_MIRROR_${stableId(reader)}`;
}

/** A stream that is named twice among the sources needs a consumer for each. */
export function sourceConsumerName(
  reader: Reader,
  source: StreamSource,
  all: readonly StreamSource[],
): string {
  const once = all.filter(({ name }) => name === source.name).length < 2;
  const id = stableId(reader);
  return `JS_SRC_${nameHash(once ? id : `${id} ${sourceName(source)}`)}`;
}
