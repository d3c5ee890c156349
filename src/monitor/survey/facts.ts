/**
 * The facts that one server reports about itself, its streams and its consumers. Findings and the lists of the dashboard are
 * made from these alone, so they are the same for this server, for another tnatsd and for a nats-server. The page imports
 * this file, so it imports nothing. Times are milliseconds since 1970 by the clock of the server that reports; 0 is never,
 * or no limit.
 */

export interface ReplicaFacts {
  name: string;
  current: boolean;
  offline: boolean;
  /** It is assigned, but not a member yet, so a majority does not need it. */
  pending: boolean;
  lag: number;
  /** Changes when the replica makes progress. */
  position: number;
}

/** A Raft group as one member sees it; only a leader knows how far the others are. */
export interface Group {
  /** Empty: there is none. */
  leader: string;
  replicas: ReplicaFacts[];
}

/** The origin of a mirror or source. */
export interface UpstreamFacts {
  name: string;
  lag: number;
  /** Empty: none. */
  error: string;
  /** Why the stream does not take its next message. Empty: it does; nats-server does not tell. */
  refusal: string;
  /** See `HistoryChange`. Undefined if the origin has the history that was copied. */
  change: { reaction: string; sequence: number; copied: number; atMs: number } | undefined;
  /** The time since the last contact; undefined if there never was any. */
  silentMs: number | undefined;
}

export interface AssetFacts {
  account: string;
  name: string;
  leads: boolean;
  /** This replica has other data than its peers. */
  differs: boolean;
  /** Undefined: it has one copy. */
  group: Group | undefined;
}

export interface Streak {
  count: number;
  lastMs: number;
}

/** A mirror or a stream with sources, as its origin sees it. */
export interface CopierFacts {
  /** Both are empty if it has not named itself. */
  account: string;
  stream: string;
  /** The first sequence that it has asked for. */
  startSequence: number;
  /** When that was last seen to lie beyond the end of the origin. */
  aheadMs: number;
  /** Messages that the origin removed before it got them. */
  missed: Streak | undefined;
}

export interface StreamFacts extends AssetFacts {
  subjects: string[];
  storage: string;
  retention: string;
  maxBytes: number;
  maxMsgs: number;
  maxAgeMs: number;
  msgs: number;
  bytes: number;
  firstSequence: number;
  lastSequence: number;
  lastMs: number;
  upstreams: UpstreamFacts[];
  /** As configured. */
  replicas: number;
  /** This replica waits to be compared with a sound one. */
  isUnverified: boolean;
  /** This copy has lost messages to damaged files. nats-server tells neither this nor the next. */
  isDamaged: boolean;
  /** Publishes in a row for which it had no room. */
  refused: (Streak & { firstMs: number; error: string }) | undefined;
  /** Messages in a row that an interest stream has discarded. Only while it has no consumer at all. */
  discarded: Streak | undefined;
  /** Only those that do not get all of its messages. */
  copiers: CopierFacts[];
  /** Only of an offloaded stream. The texts are empty while all is well. */
  offload:
    | {
        localBytes: number;
        offloadedBytes: number;
        waitingBytes: number;
        error: string;
        missing: string;
        /** The sequences of the object that should have the missing message. */
        missingRange: { first: number; last: number } | undefined;
        oldHistories: readonly string[];
        /** Objects that no sweep deletes. Without a claimant, nothing says that their messages were removed. */
        kept: { first: number; last: number; count: number; claimant: string } | undefined;
      }
    | undefined;
}

export interface ConsumerFacts extends AssetFacts {
  stream: string;
  createdMs: number;
  filters: string[];
  isPush: boolean;
  isDurable: boolean;
  ackWaitMs: number;
  maxAckPending: number;
  maxDeliver: number;
  /** 0 unless it is paused now. */
  pausedUntilMs: number;
  /** Messages that it has not delivered yet; undefined until a follower has counted them. */
  lag: number | undefined;
  unacked: number;
  redelivered: number;
  /** Pull requests; 1 for a push consumer that somebody listens to. */
  waiting: number;
  /** Since the last pull request, also one that was refused. Undefined: none came; nats-server does not tell. */
  pulledAgoMs: number | undefined;
  /** The wire subjects to which messages are delivered. No document shows them outside the system account. */
  inboxes: string[];
  deliveries: number;
  deliveredSequence: number;
  ackFloor: number;
  lastDeliveredMs: number;
  lastAckedMs: number;
  /** When the oldest message was stored that is undelivered or unacknowledged. */
  behindSinceMs: number | undefined;
  /** The oldest unacknowledged message. nats-server does not tell it. */
  oldest: { sequence: number; deliveries: number } | undefined;
  /**
   * With order per key: the oldest message behind whose key others are held. `isFull`: no more can be held.
   * `sinceMs`: since when it awaits its acknowledgement; 0: it was not sent, or that is not known.
   */
  blocking: { sequence: number; held: number; isFull: boolean; sinceMs: number } | undefined;
  /** The consumer's own value, from its metadata. With 0, the value of the server that is asked applies. */
  stalledAfterMs: number;
  /** Messages that limits of the stream took before they were acknowledged. nats-server tells neither this nor the next. */
  missed: Streak | undefined;
  /** Messages that have reached max_deliver since the last acknowledgement. */
  givenUp: Streak | undefined;
  /** The same with acknowledgements in between. `among`: all messages that were finished meanwhile. */
  givenUpShare: (Streak & { among: number }) | undefined;
  /** All that this leader has seen reach max_deliver. */
  givenUpTotal: number | undefined;
  /** Its lag was higher at each of so many samples, which are `stalled_after` or more apart. */
  growth: { rises: number; sinceMs: number; fromLag: number } | undefined;
  deadLetters: { waiting: number; sequence: number; error: string } | undefined;
}

export interface LimitFacts {
  /** The option that sets it, or `disk`. */
  name: string;
  /** Empty: of the server. */
  account: string;
  used: number;
  max: number;
}

/** A certificate or JWT. */
export interface EndFacts {
  /** `certificate` for those of this server; `operator`, `account` or `user` for JWTs. */
  kind: string;
  /** The block of the configuration, or whose JWT it is. */
  name: string;
  /** 0: unknown. */
  issuedMs: number;
  endMs: number;
}

export interface MissingDeclared {
  account: string;
  stream: string;
  /** Empty: the stream is missing. */
  consumer: string;
  /** Why it could not be created. Empty: it was there, and was deleted. */
  error: string;
}

export interface SlowClient {
  name: string;
  account: string;
  /** When it was closed; now for one that is still open. */
  atMs: number;
}

/** A change of leader, or the move of a replica. */
export interface PlannedStep {
  isMove: boolean;
  account: string;
  stream: string;
  /** Empty: the step is about the stream. */
  consumer: string;
  from: string;
  to: string;
  /** The load of `from`, where 100 is the average. */
  percent: number;
}

export interface BalanceFacts {
  /** Why the balancer would move no data now. Empty: it would. */
  pause: string;
  /** One for each cluster with an imbalance that matters. */
  plans: PlannedStep[][];
  /** Moves that were given up lately. */
  failures: { account: string; stream: string; to: string }[];
  saturated: { account: string; stream: string; server: string }[];
}

export interface ServerFacts {
  nowMs: number;
  startMs: number;
  /** With the name of the program. */
  version: string;
  connections: number;
  /** How long its main thread has been busy since it started. Undefined: it does not say. */
  busyMs: number | undefined;
  isLameDuck: boolean;
  /** It has started seconds ago, and has not caught up with its JetStream cluster yet. */
  isStarting: boolean;
  /** Why its clock is not trusted, in the words of /healthz. Empty: it is. */
  clockError: string;
  /** What /healthz says while its disk hangs. It is empty otherwise. */
  hangError: string;
  /** It has `durability: replicated` in force. */
  confirmsEarly: boolean;
  /** The streams that went on although they may have lost data. The names are empty if a loss is not about a single stream. */
  suspectedLosses: { account: string; stream: string; cause: string; atMs: number }[];
  /** The streams that only it had, and whose files are gone. */
  missingStreams: { account: string; stream: string }[];
  /** When its last reload failed; 0: it did not. The error is left out, because it may quote a password. */
  reloadFailedMs: number;
  /** The path of its store if that is in a temporary folder by default, or else empty. */
  temporaryStore: string;
  /** The ports that need no login although its clients do. */
  openPorts: { cause: string; remedy: string }[];
  /** The resident bytes of its process and their limit. */
  memory: { used: number; max: number } | undefined;
  /** The same for V8's heap. */
  heap: { used: number; max: number } | undefined;
  /** The latest first. */
  mqttDrops: MqttDropFacts[];
  /** Streams on this server that the meta leader does not know. */
  unknownStreams: { account: string; stream: string }[];
  missingDeclared: MissingDeclared[];
  quarantined: { account: string; stream: string }[];
  /**
   * The first reasons for which /healthz fails. `mayPass` marks those that a healthy server has for a moment too.
   */
  errors: { text: string; mayPass: boolean }[];
  errorCount: number;
  /** Known clusters without a connection. */
  lostGateways: string[];
  /** With `sender_header`: the members of JetStream that lack that option. */
  uncheckedServers: string[];
  /** OpenID Connect providers whose keys could not be fetched. `hasKeys`: older ones are still in use. */
  lostProviders: { issuer: string; error: string; hasKeys: boolean }[];
  limits: LimitFacts[];
  ends: EndFacts[];
  /** The latest first. */
  slowClients: SlowClient[];
  /** The last time that it served no client for a second or longer. */
  stall: { atMs: number; ms: number; work: string } | undefined;
  /** Only the server that runs the balancer has these. */
  balance: BalanceFacts | undefined;
  /** While it is being drained: the streams that it still has, and what is in the way. */
  drain: { streams: number; error: string } | undefined;
}

export interface Report {
  server: ServerFacts;
  streams: StreamFacts[];
  consumers: ConsumerFacts[];
}

/** The longest that any list inside the facts may be. */
export const listedMax = 32;
/** The same for the streams that a server has in quarantine, or that the meta leader does not know. */
export const asideMax = 1000;
export const inboxesMax = 8;

export const hasOffloadProblem = ({ offload }: StreamFacts): boolean =>
  offload !== undefined &&
  (offload.error !== '' ||
    offload.missing !== '' ||
    offload.oldHistories.length > 0 ||
    offload.kept !== undefined);

/** The MQTT messages of an account that one limit has dropped since the server started. */
export interface MqttDropFacts {
  account: string;
  /** The name of the option, `permissions` or `store`. */
  limit: string;
  count: number;
  lastMs: number;
  /** The client or group whose message was dropped last, as in `client "door"`. */
  who: string;
}
