/** The numbers of the balancer. The unit of load is the work of a leader for one small message a second. */

export const balanceRules = {
  /** The time between two looks at the cluster, and the same while a plan is being carried out. */
  lookMs: 10_000,
  busyLookMs: 1500,
  /** With more streams and consumers than this, the looks are further apart in proportion. */
  assetsPerLook: 4000,
  /** The share of its leader's load that a follower has. */
  followerShare: { stream: 0.6, consumer: 0.4 },
  /** A message of this size counts twice. */
  doubleBytes: 2048,

  /** Balancing begins above the first multiple of the average load, and ends at the second. */
  beginRatio: 1.25,
  endRatio: 1.1,
  /** An imbalance counts when it has lasted so long. */
  lastingMs: 20_000,
  /** An imbalance matters if the main thread of an overloaded server is busy for this share of the time. */
  busyShare: 0.5,
  /** `balance: auto` also acts earlier, if a server has this load. */
  loadMin: 1000,
  /** One stream saturates a thread that is this busy, if it causes this share of its load and at least `loadMin`. */
  saturated: { busyShare: 0.9, streamShare: 0.8, loadMin: 5000 },

  stepsMax: 16,
  movesMax: 4,
  /** A move leaves this share of the new server's storage free. */
  reserveShare: 0.1,
  /** A follower that lacks more entries is behind. */
  lagMax: 1000,
  /** For so long, a leader that was changed stays, and a replica that was moved neither goes on nor returns. */
  leaderRestMs: 300_000,
  replicaRestMs: 1_800_000,
  /** A move without progress for so long is given up. */
  stalledMs: 120_000,
  /** For so long, a server gets no replicas after a move to it was given up, or after it was evacuated. */
  sparedMs: 600_000,

  /** A restarted server gets leaders between these times. So one that keeps crashing gets none. */
  returnAfterMs: 30_000,
  returnUntilMs: 630_000,
  /** It is first offered few groups, and gets more only if it keeps one. */
  firstOffersMax: 3,
  offersMax: 64,
  /** Groups with less load are spread by their number. */
  idleLoad: 10,
};
