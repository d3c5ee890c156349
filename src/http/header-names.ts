/**
 * JetStream compares the names of headers exactly, but HTTP gives case no meaning, and proxies and libraries change it. So the
 * names that the server or the official clients act on get their spelling back.
 */
const names = [
  'KV-Operation',
  'Nats-Batch-Commit',
  'Nats-Batch-Id',
  'Nats-Batch-Sequence',
  'Nats-Counter-Sources',
  'Nats-Expected-Last-Msg-Id',
  'Nats-Expected-Last-Sequence',
  'Nats-Expected-Last-Subject-Sequence',
  'Nats-Expected-Last-Subject-Sequence-Subject',
  'Nats-Expected-Stream',
  'Nats-Incr',
  'Nats-Marker-Reason',
  'Nats-Msg-Id',
  'Nats-Required-Api-Level',
  'Nats-Rollup',
  'Nats-Schedule',
  'Nats-Schedule-Next',
  'Nats-Schedule-Rollup',
  'Nats-Schedule-Source',
  'Nats-Schedule-TTL',
  'Nats-Schedule-Target',
  'Nats-Schedule-Time-Zone',
  'Nats-Scheduler',
  'Nats-Service-Error',
  'Nats-Service-Error-Code',
  'Nats-Stream-Identity',
  'Nats-TTL',
  'Nats-Trace-Dest',
  'Nats-Trace-Only',
];

const byLowerCase = new Map(names.map((name) => [name.toLowerCase(), name]));

export const usualSpelling = (name: string): string => byLowerCase.get(name.toLowerCase()) ?? name;
