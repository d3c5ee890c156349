/** Whether the mirrors and sources of a test are reading from their origins. Those in other accounts and domains are not looked at. */
import type { Rig } from './rig.ts';

/** Names one that is not reading yet. One whose consumer has died with a server is told so, and need not wait for missed heartbeats. */
export function reconnectCopies(rig: Rig): string | undefined {
  const all = rig.connected.flatMap(({ server }) => server.jetstream?.current ?? []);
  let missing: string | undefined;
  for (const upstream of all.flatMap(({ upstreams }) => upstreams.all)) {
    const { stream, rules, isOpen, error, consumerName } = upstream;
    const { name, external } = rules.source;
    const replicas = all.flatMap((js) => js.account(stream.account.name)?.streams.get(name) ?? []);
    if (external !== undefined || error !== undefined || !replicas.some(({ leads }) => leads))
      continue;
    if (isOpen && replicas.some(({ consumers }) => consumers.get(consumerName) !== undefined))
      continue;
    upstream.retry();
    missing = `the ${rules.kind} in ${stream.name} is not reading from ${name} yet`;
  }
  return missing;
}
