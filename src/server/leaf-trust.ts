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
    sharesSessions: (account) => !keepsSessionsToItself(server, account),
  };
}

/** A leaf node reaches a JetStream by its domain, or because `default_js_domain` has taken the border away. */
function keepsSessionsToItself({ options, jetstream }: ServerView, { name }: Account): boolean {
  if (options.jetstream.domain !== '' || options.mqtt.jsDomain !== '') return false;
  if (Object.hasOwn(options.jsAccDefaultDomain, name)) return false;
  return jetstream?.current?.account(name)?.configOf(streams.sessions) !== undefined;
}
