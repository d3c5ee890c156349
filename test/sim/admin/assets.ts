/** The accounts, clients, streams and consumers of a plan, and configurations for them, by lot. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { Config } from './act.ts';

export const accounts = ['A', 'B'] as const;

/** Clients by account. Their names are those of plans. */
export const clients: Readonly<Record<string, readonly string[]>> = {
  A: ['a1', 'a2', 'a3', 'a4'],
  B: ['b1', 'b2'],
};

export function accountOf(client: string): string {
  return client.charAt(0).toUpperCase();
}

/** Streams by account. The letter says what they are: plain, bucket, object store, mirror, sourced. */
export const streams: Readonly<Record<string, readonly string[]>> = {
  A: ['S0', 'S1', 'S2', 'S3', 'KV_K', 'OBJ_O', 'M0', 'F0'],
  B: ['S0', 'S1', 'KV_K'],
};

/** Where messages for a mirror are published. */
export function originOf(stream: string): string {
  return stream.replace(/^M/, 'S');
}

/** Mirrors and sourced streams take its messages: off a work queue they are removed then. */
export function isOrigin(account: string, stream: string): boolean {
  return account === 'A' && /^S[012]$/.test(stream);
}

const subjectsMax = 20;

/** A subject of the stream's own, by number. */
export function subjectOf(stream: string, number: number): string {
  const n = number % subjectsMax;
  if (stream.startsWith('KV_')) return `$KV.${stream.slice(3)}.k${n}`;
  if (stream.startsWith('OBJ_')) return `$O.${stream.slice(4)}.C.${n}`;
  return `${stream}.${n}`;
}

const seconds = 1e9;

function limitsOf(random: SimRandom): Config {
  const lot = random.below(12);
  if (lot === 0) return { max_msgs: random.between(1, 200) };
  if (lot === 1) return { max_bytes: random.between(10_000, 5_000_000) };
  if (lot === 2) return { max_age: random.between(1, 5) * seconds, duplicate_window: seconds };
  if (lot === 3) return { max_msgs_per_subject: random.between(1, 5) };
  if (lot === 4) return { max_msgs: random.between(1, 200), discard: 'new' };
  return {};
}

export function streamConfig(stream: string, random: SimRandom): Config {
  const storage = random.chance(0.8) ? 'file' : 'memory';
  if (stream.startsWith('M')) return { name: stream, storage, mirror: { name: originOf(stream) } };
  const base = { name: stream, storage, allow_direct: true, allow_atomic: true };
  const compression = random.chance(0.2) ? { compression: 's2' } : {};
  if (stream.startsWith('F')) {
    return { ...base, subjects: [`${stream}.>`], sources: [{ name: 'S1' }, { name: 'S2' }] };
  }
  if (stream.startsWith('KV_')) {
    const history = random.pick([1, 1, 5]);
    const rules = { discard: 'new', allow_rollup_hdrs: true, deny_delete: true };
    const subjects = [`$KV.${stream.slice(3)}.>`];
    return { ...base, ...compression, ...rules, subjects, max_msgs_per_subject: history };
  }
  if (stream.startsWith('OBJ_')) {
    const name = stream.slice(4);
    const rules = { discard: 'new', allow_rollup_hdrs: true };
    return { ...base, ...compression, ...rules, subjects: [`$O.${name}.C.>`, `$O.${name}.M.>`] };
  }
  const retention = random.pick(['limits', 'limits', 'limits', 'workqueue', 'interest']);
  const subjects = [`${stream}.>`];
  return {
    ...base,
    ...compression,
    subjects,
    retention,
    ...limitsOf(random),
  };
}

/** Consumers of a stream that plans name: `C…` pull, `P…` push. */
export const pullConsumers = ['C0', 'C1'] as const;
export const consumers = [...pullConsumers, 'P0'] as const;

/** One client of each account listens. */
export const pushSubject = 'pushed';

export function consumerConfig(consumer: string, random: SimRandom): Config {
  const durable = random.chance(0.8);
  return {
    ...(durable ? { durable_name: consumer } : { name: consumer, inactive_threshold: 2 * seconds }),
    ack_policy: 'explicit',
    ack_wait: random.pick([1, 5, 30]) * seconds,
    max_ack_pending: random.pick([10, 1000, 50_000]),
    ...(consumer.startsWith('P') ? { deliver_subject: pushSubject } : {}),
    ...(random.chance(0.1) ? { mem_storage: true } : {}),
  };
}

/** The configuration file of the server but for its place in the world. */
export function serverConfig(withJetStream: readonly string[], number: number, more = ''): string {
  const blocks = accounts.map((name) => {
    const user = name.toLowerCase();
    const jetstream = withJetStream.includes(name) ? 'enabled' : 'disabled';
    return `${name}: { jetstream: ${jetstream}, users: [{user: ${user}, password: ${user}}] }`;
  });
  // A reload has something to do each time. On a busy machine clients may be slow: that is no finding.
  return `ping_interval: "${120 + number}s"
write_deadline: "2m"
authorization: { timeout: 60 }
accounts: {
  ${blocks.join('\n  ')}
  C: { users: [{user: c, password: c}] }
}
${more}`;
}
