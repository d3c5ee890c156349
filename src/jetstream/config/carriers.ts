/** `tnatsd restore --append` gives a stream a temporary source with its saved messages (cli/restore/append/append-by-source.ts). */
import type { StreamConfig } from './stream-config.ts';

export const carrierPrefixOf = (stream: string): string => `${stream.slice(0, 200)}-appended-`;

export function isCarrierOf(stream: string, name: string): boolean {
  const prefix = carrierPrefixOf(stream);
  return name.startsWith(prefix) && /^[0-9a-f]{12}$/.test(name.slice(prefix.length));
}

/** The configuration as the applications know it. */
export function withoutCarriers(config: StreamConfig): StreamConfig {
  const own = config.sources?.filter(({ name }) => !isCarrierOf(config.name, name));
  return { ...config, sources: own?.length ? own : undefined };
}
