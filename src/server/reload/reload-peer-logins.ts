/** What a reload does about the passwords of routes and gateways. */
import type { PeerClaims } from '../../cluster/peer-claims.ts';
import type { Link } from '../../connection/link.ts';
import type { Options } from '../../options/types.ts';
import type { ServerLinks } from '../server-links.ts';

type Links = Pick<ServerLinks, 'routes' | 'gateways'>;

interface AcceptedPeer {
  readonly claims: PeerClaims;
  readonly link: Link;
}

const namedMax = 5;

/** Throws if a change of the passwords would disconnect a server, unless `other_passwords: []` asks for that. */
export async function checkPeerLogins(links: Links, old: Options, next: Options): Promise<void> {
  const accepted: Record<'cluster' | 'gateway', readonly AcceptedPeer[]> = {
    cluster: [...(links.routes?.all() ?? [])].filter(({ target }) => target === undefined),
    gateway: [...(links.gateways?.inbound ?? [])],
  };
  for (const block of ['cluster', 'gateway'] as const) {
    const [before, after] = [old[block], next[block]];
    if (before.username !== after.username || after.otherPasswords?.length === 0) continue;
    const kept = [after.password, ...(after.otherPasswords ?? [])];
    if ([before.password, ...(before.otherPasswords ?? [])].every((one) => kept.includes(one)))
      continue;
    const names = new Set<string>();
    for (const { claims, link } of accepted[block]) {
      if (link.remoteName === '' || names.has(link.remoteName)) continue;
      if ((await claims.isAdmittedBy(next)) === false) names.add(link.remoteName);
    }
    if (names.size > 0) throw new Error(cutOffText(block, [...names].sort()));
  }
}

function cutOffText(block: string, names: readonly string[]): string {
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return (
    `the new passwords of the ${block} block would disconnect ${names.slice(0, namedMax).join(', ')}${more}. ` +
    'Keep the old password in other_passwords until all servers use the new one. To disconnect them now, set "other_passwords: []"'
  );
}

/** The new options are in force. Routes that were accepted are checked with the other changes of their block. */
export async function renewPeerLogins({ routes, gateways }: Links): Promise<void> {
  for (const dialled of [...(routes?.all() ?? []), ...(gateways?.outbound ?? [])])
    dialled.renewLogin();
  for (const accepted of [...(gateways?.inbound ?? [])]) await accepted.admitAgain();
}
