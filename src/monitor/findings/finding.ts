/** The kinds of findings. The page and the doctor import this file, so it imports nothing. */

export type Severity = 'critical' | 'warning';

/** By the name that /findings and the metrics have, in the order in which they are listed: causes before their effects. */
export const findingKinds = {
  server_offline: { severity: 'warning', title: 'server offline' },
  disk_hangs: { severity: 'critical', title: 'disk hangs' },
  no_leader: { severity: 'critical', title: 'no leader' },
  stream_offline: { severity: 'critical', title: 'offline' },
  consumer_offline: { severity: 'critical', title: 'offline' },
  replica_differs: { severity: 'critical', title: 'replica differs' },
  stream_damaged: { severity: 'critical', title: 'damaged' },
  clock_wrong: { severity: 'critical', title: 'wrong clock' },
  server_unhealthy: { severity: 'critical', title: 'unhealthy' },
  oidc_no_keys: { severity: 'critical', title: 'no OIDC keys' },
  certificate_expired: { severity: 'critical', title: 'certificate expired' },
  reload_failed: { severity: 'warning', title: 'reload failed' },
  replicas_missing: { severity: 'warning', title: 'replicas missing' },
  power_failure: { severity: 'warning', title: 'power failure' },
  stream_quarantined: { severity: 'warning', title: 'in quarantine' },
  declared_missing: { severity: 'warning', title: 'declared, but missing' },
  stream_discards: { severity: 'warning', title: 'discards messages' },
  mirror_ahead: { severity: 'warning', title: 'a copy is ahead' },
  mirror_loses_messages: { severity: 'warning', title: 'a copy loses messages' },
  stream_refuses: { severity: 'warning', title: 'refuses messages' },
  consumer_loses_messages: { severity: 'warning', title: 'loses messages' },
  consumer_gives_up: { severity: 'warning', title: 'gives up' },
  report_missing: { severity: 'warning', title: 'no report' },
  route_missing: { severity: 'warning', title: 'no route' },
  gateway_missing: { severity: 'warning', title: 'no gateway' },
  senders_unchecked: { severity: 'warning', title: 'senders unchecked' },
  oidc_unreachable: { severity: 'warning', title: 'OIDC provider' },
  lame_duck: { severity: 'warning', title: 'lame duck' },
  server_near_limit: { severity: 'warning', title: 'near a limit' },
  account_near_limit: { severity: 'warning', title: 'near a limit' },
  certificate_ends: { severity: 'warning', title: 'certificate' },
  jwt_ends: { severity: 'warning', title: 'JWT' },
  dead_letters_waiting: { severity: 'warning', title: 'dead letters waiting' },
  consumer_key_blocks: { severity: 'warning', title: 'blocked by a key' },
  consumer_ack_pending: { severity: 'warning', title: 'acks missing' },
  consumer_redelivers: { severity: 'warning', title: 'redelivers' },
  consumer_not_pulled: { severity: 'warning', title: 'no client' },
  consumer_paused: { severity: 'warning', title: 'paused' },
  consumer_stalled: { severity: 'warning', title: 'stalled' },
  consumer_falls_behind: { severity: 'warning', title: 'falls behind' },
  replica_behind: { severity: 'warning', title: 'replica behind' },
  mirror_lags: { severity: 'warning', title: 'behind its origin' },
  slow_consumers: { severity: 'warning', title: 'slow consumers' },
  server_stalls: { severity: 'warning', title: 'stalls' },
} as const satisfies Record<string, { severity: Severity; title: string }>;

export type FindingKind = keyof typeof findingKinds;

/** The server, account, stream or consumer that a finding is about. */
export interface Place {
  server?: string | undefined;
  account?: string | undefined;
  stream?: string | undefined;
  consumer?: string | undefined;
}

/** Both texts are one sentence, and contain names that users chose. */
export interface Finding extends Place {
  kind: FindingKind;
  severity: Severity;
  cause: string;
  remedy: string;
}

export function finding(kind: FindingKind, place: Place, cause: string, remedy: string): Finding {
  const { server, account, stream, consumer } = place;
  const { severity } = findingKinds[kind];
  return { kind, severity, server, account, stream, consumer, cause, remedy };
}
