/**
 * What this version can do in a cluster beyond nats-server. Each STATSZ of a server with replicated JetStream names it in
 * a header, so that tnatsd members recognise each other.
 */
const features = [
  /** A leader puts the configuration into the log of its group. */
  'ordered_config',
  /** The leader of an interest stream says in its log how far it knows the consumers. */
  'known_consumers',
  /** Members compare their data. */
  'replica_check',
  /** What streams and consumers switch on by their metadata (jetstream/config/feature-keys.ts). */
  'order',
  'dead_letter',
  'read_consistency',
  /** Members compare their clocks. */
  'clock_check',
] as const;

export type Feature = (typeof features)[number];

const headerName = 'Tnatsd-Features';

export const featuresHeader = Buffer.from(`NATS/1.0\r\n${headerName}: ${features.join()}\r\n\r\n`);

/** Those that a header block names, and this version knows. */
export function decodeFeatures(header: Buffer | undefined): readonly Feature[] {
  const line = header
    ?.latin1Slice()
    .split('\r\n')
    .find((one) => one.startsWith(`${headerName}:`));
  const named =
    line
      ?.slice(headerName.length + 1)
      .trim()
      .split(',') ?? [];
  return knownFeatures(named);
}

export function knownFeatures(named: readonly unknown[]): readonly Feature[] {
  return features.filter((feature) => named.includes(feature));
}
