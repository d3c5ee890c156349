/** What the gate of internal subjects (deliver/internal-gate.ts) is told about leaf nodes. */
import type { Account } from '../account/account.ts';
import type { LeafTrust } from '../deliver/internal-gate.ts';
import type { SystemEvents } from '../events/system-events.ts';
import { streams } from '../mqtt/stored/names.ts';
import type { Options } from '../options/types.ts';
import type { LateJetStream } from './jetstream/late-jetstream.ts';

interface ServerView {
  readonly options: Options;
  readonly events: SystemEvents | undefined;
  readonly jetstream: LateJetStream | undefined;
}

export function leafTrustOf(server: ServerView): LeafTrust {
  return {
    isMember: (serverId) => server.events?.isMemberBehindLeaf(serverId) === true,
    sharesSessions: (account) => sharesSessions(server, account),
    storesSessions: (account) => storesSessions(server, account),
  };
}

/**
 * Requests to JetStream cross a leaf node connection only with a domain, where `default_js_domain` has taken the border away,
 * or under a name that a mapping gives them. The configuration says so, also on a server without JetStream.
 */
function sharesSessions(server: ServerView, account: Account): boolean {
  const { jetstream, mqtt, jsAccDefaultDomain } = server.options;
  if (jetstream.domain !== '' || mqtt.jsDomain !== '') return true;
  if (Object.hasOwn(jsAccDefaultDomain, account.name)) return true;
  return (
    account.mappings?.has('$JS.API.STREAM.INFO.x') === true && !storesSessions(server, account)
  );
}

function storesSessions({ jetstream }: ServerView, { name }: Account): boolean {
  return jetstream?.current?.account(name)?.configOf(streams.sessions) !== undefined;
}
