/** A stream, and with it its consumers, goes only to servers that can do what their metadata asks for. */
import type { Feature } from '../../../base/features.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { featurePrefix, featuresOf } from '../../config/feature-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { apiError } from '../../errors/error-table.ts';
import type { AssignedGroup } from '../group/assignment.ts';
import type { Peer } from './peer.ts';

type Config = StreamConfig | ConsumerConfig;

export function neededFeatures(
  stream: StreamConfig,
  consumers: readonly { readonly config: ConsumerConfig }[],
): Feature[] {
  const configs = [stream, ...consumers.map(({ config }) => config)];
  return [...new Set(configs.flatMap(featuresOf))];
}

/** Why the server is not fit for them; undefined: it is, or has not said yet what it can do. */
export function lackOf(peer: Peer | undefined, needed: readonly Feature[]): string | undefined {
  if (peer?.free === undefined) return undefined;
  const lacking = needed.find((feature) => peer.features?.includes(feature) === false);
  return lacking && `server ${peer.name} does not support ${featurePrefix}${lacking}`;
}

/** Of what a request switches on, for the servers of its stream. Throws JSClusterNoPeers. */
export function checkAddedFeatures(
  table: { get(id: PeerId): Peer | undefined },
  { peers, desired }: AssignedGroup,
  old: Config | undefined,
  next: Config,
): void {
  const had = old === undefined ? [] : featuresOf(old);
  const added = featuresOf(next).filter((feature) => !had.includes(feature));
  for (const id of [...peers, ...(desired?.peers ?? [])]) {
    const lack = lackOf(table.get(id), added);
    if (lack === undefined) continue;
    throw apiError(
      'JSClusterNoPeers',
      `${lack}: upgrade that server, or move the stream to other servers`,
    );
  }
}
