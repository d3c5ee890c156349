import { shownNkey } from '../../auth/nkeys.ts';
import { goQuote } from '../../base/go-quote.ts';
import { nearestKey } from '../read/nearest-key.ts';
import type { Options, WrittenOption } from '../types.ts';

/*
 * Options whose value is the name of something that is configured elsewhere. When there is no such thing,
 * nats-server often tells neither the place nor the name; this adds both, and the nearest name that exists.
 */

interface Reference {
  readonly paths: readonly string[];
  readonly kind: keyof typeof namesOf;
  /** A part of nats-server's refusal, by the quoted name. Without one it starts, and a warning says so. */
  readonly refusal?: (quoted: string) => string | string[];
}

const namesOf = {
  account: ({ accounts, systemAccount, noSystemAccount }: Options): string[] => [
    ...accounts.map(({ name }) => name),
    '$G',
    ...(systemAccount === '' && !noSystemAccount ? ['$SYS'] : []),
  ],
  user: ({ users, nkeys, username }: Options): string[] => [
    ...users.map((user) => user.username),
    ...nkeys.map((user) => user.nkey),
    username,
  ],
  cluster: ({ cluster }: Options): string[] => [cluster.name],
};

const references: readonly Reference[] = [
  { paths: ['system_account'], kind: 'account', refusal: () => 'error resolving system account' },
  {
    paths: ['no_auth_user', 'websocket.no_auth_user', 'mqtt.no_auth_user'],
    kind: 'user',
    refusal: (name) => `no_auth_user: ${name}`,
  },
  {
    paths: ['default_js_domain'],
    kind: 'account',
    refusal: (name) => `references non existing account ${name}`,
  },
  {
    paths: ['leafnodes.authorization.account', 'leafnodes.authorization.users.account'],
    kind: 'account',
    refusal: (name) => `${name} specified in leafnode authorization`,
  },
  {
    paths: ['leafnodes.remotes.account'],
    kind: 'account',
    refusal: (name) => `${name} specified in leafnode remote`,
  },
  {
    paths: ['accounts.exports.accounts'],
    kind: 'account',
    refusal: (name) =>
      ['stream', 'service'].map((of) => `${name} account not defined for ${of} export`),
  },
  {
    paths: ['accounts.imports.stream.account'],
    kind: 'account',
    refusal: (name) => `${name} account not defined for stream import`,
  },
  {
    paths: ['accounts.imports.service.account'],
    kind: 'account',
    refusal: (name) => `${name} account not defined for service import`,
  },
  {
    paths: ['authorization.auth_callout.allowed_accounts'],
    kind: 'account',
    refusal: (name) => `allowed account ${name} not found`,
  },
  {
    paths: ['oidc.rules.account'],
    kind: 'account',
    refusal: (name) => `oidc: the account ${name} is not configured`,
  },
  { paths: ['gateway.name'], kind: 'cluster', refusal: () => 'cluster name conflicts' },
  {
    paths: ['authorization.auth_callout.account', 'cluster.accounts', 'jetstream.offload.accounts'],
    kind: 'account',
  },
  { paths: ['authorization.auth_callout.auth_users'], kind: 'user' },
];

export const referencePaths: readonly string[] = references.flatMap(({ paths }) => paths);

function referenceOf({ path }: WrittenOption): Reference | undefined {
  return references.find(({ paths }) => paths.includes(path));
}

/** Is this the name of which nats-server's `problem` speaks? */
export function isRefusedBy(problem: string, written: WrittenOption): boolean {
  const refusal = referenceOf(written)?.refusal?.(goQuote(written.name)) ?? [];
  return [refusal].flat().some((part) => problem.includes(part));
}

/** ` (did you mean "SYS"?)`, or nothing. */
function nearestName(written: WrittenOption, options: Options): string {
  const kind = referenceOf(written)?.kind;
  const known = kind === undefined ? [] : namesOf[kind](options).filter((name) => name !== '');
  const nearest = nearestKey(written.name, known);
  const isOther = nearest !== undefined && nearest !== written.name;
  return isOther ? ` (did you mean ${goQuote(nearest)}?)` : '';
}

function naming(written: WrittenOption): string {
  const { option, place, name } = written;
  return `${goQuote(option)}${place && ` (${place})`} names ${goQuote(shownNkey(name))}`;
}

/** What follows nats-server's refusal. It has a line of its own, so that the log of a reload keeps that one as it is. */
export function namingLine(written: WrittenOption, options: Options): string {
  return `\n${naming(written)}${nearestName(written, options)}`;
}

/** A problem of the options, with the place of the name that it is about. Of several texts the last one counts. */
export function withReference(problem: string, options: Options): string {
  const written = options.written.findLast((one) => isRefusedBy(problem, one));
  return written === undefined ? problem : problem + namingLine(written, options);
}

/** A warning for each name of nothing with which the server starts. A resolver may know more accounts. */
export function unknownNameWarnings(options: Options): string[] {
  if (options.resolver !== undefined) return [];
  return options.written.flatMap((written) => {
    const reference = referenceOf(written);
    if (reference === undefined || reference.refusal !== undefined) return [];
    if (namesOf[reference.kind](options).includes(written.name)) return [];
    const hint = nearestName(written, options);
    return [`Option ${naming(written)}, but there is no such ${reference.kind}${hint}`];
  });
}
