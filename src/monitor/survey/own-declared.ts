/** The streams and consumers that the configuration of this server declares, and that do not exist now. */
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { listedMax, type MissingDeclared } from './facts.ts';

export function missingDeclared(js: JetStream | undefined): MissingDeclared[] {
  const meta = clusterOf(js)?.meta;
  if (js?.declared?.hasTried !== true || meta?.hasCaughtUp === false) return [];
  const exists = (account: string, stream: string, consumer?: string): boolean => {
    if (meta !== undefined) return meta.applied.find(account, stream, consumer) !== undefined;
    const found = js.account(account)?.streams.get(stream);
    return (consumer === undefined ? found : found?.consumers.get(consumer)) !== undefined;
  };
  const missing: MissingDeclared[] = [];
  for (const { account, stream, consumer, error } of js.declared.outcomes()) {
    if (exists(account, stream, consumer)) continue;
    // A consumer whose stream is missing has nothing to add.
    if (consumer !== undefined && !exists(account, stream)) continue;
    if (missing.push({ account, stream, consumer: consumer ?? '', error }) === listedMax) break;
  }
  return missing;
}
