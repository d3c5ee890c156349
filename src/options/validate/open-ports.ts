/**
 * The ports that let anybody in although clients need a login. An operator who has set passwords believes that they protect the
 * accounts. A port for leaf nodes, WebSocket or MQTT has the rules of the client port, unless it names a `no_auth_user`.
 */
import type { Options, TlsOptions } from '../types.ts';

/** Whole sentences, for the log and for a finding. */
export interface OpenPort {
  readonly cause: string;
  readonly remedy: string;
}

export function openPorts(options: Options): OpenPort[] {
  if (!clientsNeedLogin(options)) return [];
  return [
    ...openLink('cluster', options.cluster),
    ...openLink('gateway', options.gateway),
    ...openToGuests('websocket', options),
    ...openToGuests('mqtt', options),
  ];
}

/** Whether there is anything that a client without credentials may not do. */
function clientsNeedLogin(options: Options): boolean {
  const { users, nkeys, username, authorization, authCallout, oidc, accounts } = options;
  if (options.operatorJwts.length + options.trustedKeys.length > 0) return true;
  if (isSelective(options.tls)) return true;
  const guest = userNamed(options.noAuthUser, options);
  if (guest !== undefined) {
    const isOther = (name: string): boolean => name !== '$G' && name !== guest.account;
    return guest.permissions !== undefined || accounts.some(({ name }) => isOther(name));
  }
  const hasSingleLogin = username !== '' || authorization !== '' || authCallout !== undefined;
  return hasSingleLogin || users.length + nkeys.length + oidc.length > 0;
}

function userNamed(name: string, { users, nkeys }: Options): Options['users'][number] | undefined {
  if (name === '') return undefined;
  return [...users, ...nkeys].find(({ username, nkey }) => username === name || nkey === name);
}

const isSelective = (tls: TlsOptions | undefined): boolean => tls?.verify === true;

function openLink(block: string, link: Options['cluster' | 'gateway']): OpenPort[] {
  if (link.port === 0 || link.username !== '' || isSelective(link.tls)) return [];
  return [
    {
      cause: `The ${block} port needs no login, so anybody who can connect to it can read and write every account.`,
      remedy: `On all servers, add authorization with a user and a password to the ${block} block, or tls with your own ca_file.`,
    },
  ];
}

/** Permissions show that the operator has decided what strangers may do. */
function openToGuests(block: 'websocket' | 'mqtt', options: Options): OpenPort[] {
  const { port, noAuthUser, tls } = options[block];
  if (port === 0 || isSelective(tls)) return [];
  const guest = userNamed(noAuthUser, options);
  if (guest === undefined || guest.permissions !== undefined) return [];
  const isOpenAnyway = noAuthUser === options.noAuthUser && !isSelective(options.tls);
  if (isOpenAnyway) return [];
  return [
    {
      cause: `The ${block} port needs no login, and its no_auth_user may read and write everything in its account.`,
      remedy: `Give that user permissions, or remove no_auth_user from the ${block} block.`,
    },
  ];
}
