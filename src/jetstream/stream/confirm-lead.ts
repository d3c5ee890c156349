import type { StreamMembership } from './stream-context.ts';

interface Led {
  readonly leads: boolean;
  readonly replica: Pick<StreamMembership, 'passBarrier'> | undefined;
}

/** Resolves with whether this server still leads the stream, and has all that the stream has acknowledged. */
export function confirmLead({ replica, leads }: Led): Promise<boolean> {
  return new Promise((resolve) => (replica ? replica.passBarrier(resolve) : resolve(leads)));
}
