/**
 * The members of the cluster whose process has ended: their routes have closed, and their port has then refused a connection. That
 * counts until they are back, because the address of a pod goes away soon after its process.
 */
import { nameHash } from '../../../base/name-hash.ts';
import type { PortState } from '../../../connection/server-network.ts';
import type { Waits } from '../../../platform/waits.ts';
import type { PeerId } from '../../../raft/words.ts';

const firstPauseMs = 200;
const pauseMsMax = 10_000;

export interface EndedServersParts {
  readonly delays: Waits;
  isMember(peer: PeerId): boolean;
  isRouted(serverName: string): boolean;
}

export class EndedServers {
  private readonly parts: EndedServersParts;
  private readonly lost = new Map<PeerId, { readonly name: string; hasEnded: boolean }>();

  constructor(parts: EndedServersParts) {
    this.parts = parts;
  }

  has(peer: PeerId): boolean {
    const loss = this.lost.get(peer);
    return loss?.hasEnded === true && !this.parts.isRouted(loss.name);
  }

  /** Never rejects. */
  async onRoutesLost(name: string, probe: () => Promise<PortState>): Promise<void> {
    const { parts, lost } = this;
    const peer = nameHash(name);
    const loss = { name, hasEnded: false };
    lost.set(peer, loss);
    for (let ms = firstPauseMs; !loss.hasEnded; ms = Math.min(2 * ms, pauseMsMax)) {
      if (!(await parts.delays.wait(ms)) || lost.get(peer) !== loss) return;
      if (parts.isRouted(name) || !parts.isMember(peer)) {
        lost.delete(peer);
        return;
      }
      loss.hasEnded = (await probe()) === 'refuses';
    }
  }
}
