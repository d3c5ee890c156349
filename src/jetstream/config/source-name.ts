/** How a source is called, in `Nats-Stream-Source` headers, sources.db and consumer names. */
import { nameHash } from '../../base/name-hash.ts';
import type { StreamSource } from './stream-config.ts';

/** `ORIG > >`: unique among the sources of a stream. Several transforms are joined by form feeds. */
export function sourceName(source: StreamSource): string {
  const { external, consumer, filter_subject, subject_transforms } = source;
  let name = source.name;
  if (external !== undefined) name += `:${nameHash(external.api)}`;
  if (consumer !== undefined) name += `:C=${nameHash(consumer.name ?? '')}`;
  const transforms = subject_transforms ?? [];
  if (transforms.length === 0) return `${name} ${filter_subject || '>'} >`;
  const from = transforms.map(({ src }) => src || '>').join('\f');
  const to = transforms.map(({ dest }) => dest || '>').join('\f');
  return `${name} ${from} ${to}`;
}

/** The metadata key of a consumer that begins with a message that its copy has. It names the first sequence that the copy needs. */
export const neededFromKey = '_tnatsd.needed_from';
