/**
 * After two clusters have met, two streams can have one name, and clients would get the acknowledgements and values of either.
 * So the one that the meta leader does not know takes no messages and responds to no direct gets.
 */

import { StreamReplica } from '../../replication/stream/stream-replica.ts';
import type { AssetDirectory } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { isBeingRestored, type StreamAssignment } from './assignment.ts';

export class Namesakes {
  private readonly assets: Pick<AssetDirectory, 'of'>;
  private withheld = new Set<LocalAsset>();

  constructor(assets: Namesakes['assets']) {
    this.assets = assets;
  }

  /** Streams of an earlier call that are not among these serve again. */
  withhold(streams: readonly StreamAssignment[]): void {
    const before = this.withheld;
    this.withheld = new Set(streams.flatMap((one) => this.assets.of(one) ?? []));
    for (const asset of new Set([...before, ...this.withheld])) {
      const { stream, replica, assignment } = asset;
      const isWithheld = this.withheld.has(asset) || isBeingRestored(assignment);
      if (stream.closed || stream.isWithheld === isWithheld) continue;
      stream.setWithheld(isWithheld);
      if (isWithheld) stream.directGet.stop();
      if (replica instanceof StreamReplica) replica.onState();
    }
  }
}
