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
  /** The members that keep running. */
  readonly others: readonly OtherMember[];
  /** The names of the members that would stop, if these are several. */
  readonly stopping?: readonly string[];
}

export interface GroupAtRisk extends GroupName {
  readonly not_ready: readonly OtherMember[];
}

/** The document of /stopz. Its lists are cut at `listedMax`, and its counts are not. */
export interface StopVerdict {
  readonly server: string;
  /** Only in the check of a machine: all its servers. */
  readonly servers?: readonly string[];
  readonly safe: boolean;
  /** Why the server could not join the others again. Absent if nothing is known against that. */
  readonly restart_errors?: readonly string[];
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
  for (const { name, quorum, others, stopping = [] } of groups) {
    const notReady = others.filter(({ error }) => error !== undefined);
    // For a group that needs all its members, the best moment is one at which all of them are
    // ready.
    const needed = Math.min(quorum, others.length);
    const losesSeveral = stopping.length > 1 && others.length + stopping.length > 2;
    if (others.length - notReady.length < (losesSeveral ? quorum : needed)) {
      const together = stopping.map((one) => ({ server: one, error: 'it is on this machine' }));
      atRisk.push({ ...name, not_ready: [...together, ...notReady] });
    } else if (needed < quorum) unavailable.push(name);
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
