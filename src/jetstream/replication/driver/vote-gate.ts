/**
 * Defers the vote requests and votes of a peer until this server knows whether that peer has evidence that its store is an
 * older copy (meta/loss/store-progress.ts). Raft allows any message to be late, so this changes only the timing.
 */
import type { Incoming } from '../../../raft/effects.ts';
import type { PeerId } from '../../../raft/words.ts';

interface Receiver {
  receive(incoming: Incoming): void;
}

/** More are dropped, and their elections are repeated. */
export const deferredVotesMax = 10_000;

export class VoteGate {
  private readonly awaits: (peer: PeerId) => boolean;
  private readonly deferred: (readonly [Receiver, Incoming])[] = [];

  constructor(awaits: (peer: PeerId) => boolean) {
    this.awaits = awaits;
  }

  /** True: the receiver gets the message again later. */
  defers(receiver: Receiver, incoming: Incoming): boolean {
    const { message } = incoming;
    if (message.kind !== 'voteRequest' && message.kind !== 'voteResponse') return false;
    if (!this.awaits(message.kind === 'voteRequest' ? message.candidate : message.voter))
      return false;
    if (this.deferred.length < deferredVotesMax) this.deferred.push([receiver, incoming]);
    return true;
  }

  /** Delivers what is deferred. The messages of peers that are still awaited come back here. */
  release(): void {
    for (const [receiver, incoming] of this.deferred.splice(0)) receiver.receive(incoming);
  }
}
