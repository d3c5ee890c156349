/** Decides whether a server may stop, from the groups that it is a member of. */

/** The meta group, a stream or a consumer. */
export interface GroupName {
  readonly kind: 'meta' | 'stream' | 'consumer';
  readonly account?: string;
  readonly stream?: string;
  readonly consumer?: string;
}

/** Another member of a group. */
export interface OtherMember {
  readonly server: string;
  /** Why the group cannot rely on it. Undefined: it is running and has caught up. */
  readonly error: string | undefined;
}

export interface OwnGroup {
  readonly name: GroupName;
  readonly quorum: number;
  readonly others: readonly OtherMember[];
}

export interface GroupAtRisk extends GroupName {
  readonly not_ready: readonly OtherMember[];
}

/** The document of /stopz. Its lists are cut at `listedMax`, and its counts are not. */
export interface StopVerdict {
  readonly server: string;
  readonly safe: boolean;
  /** These would lose their majority. */
  readonly at_risk: GroupAtRisk[];
  readonly at_risk_count: number;
  /** These have one or two replicas, so they are unavailable whenever this server is down. */
  readonly unavailable: GroupName[];
  readonly unavailable_count: number;
}

export const listedMax = 1000;

export function stopVerdict(server: string, groups: readonly OwnGroup[]): StopVerdict {
  const atRisk: GroupAtRisk[] = [];
  const unavailable: GroupName[] = [];
  for (const { name, quorum, others } of groups) {
    const notReady = others.filter(({ error }) => error !== undefined);
    // For a group that needs all its members, the best moment is one at which all of them are
    // ready.
    const needed = Math.min(quorum, others.length);
    if (others.length - notReady.length < needed) atRisk.push({ ...name, not_ready: notReady });
    else if (needed < quorum) unavailable.push(name);
  }
  return {
    server,
    safe: atRisk.length === 0,
    at_risk: atRisk.slice(0, listedMax),
    at_risk_count: atRisk.length,
    unavailable: unavailable.slice(0, listedMax),
    unavailable_count: unavailable.length,
  };
}
