/**
 * Subject mappings that JetStream domains bring, as in nats-server: with a domain `D` of its own a server
 * answers `$JS.D.API.…` too; an account with a default domain asks there when it asks at all.
 */
import type { Account } from '../../account/account.ts';
import type { Options, SubjectMappingOptions } from '../../options/types.ts';

const everything = '$JS.API.>';
/** What of an account is reached through a domain; key-value and object stores publish through it. */
const reached = [
  ...['INFO', 'STREAM.>', 'CONSUMER.>', 'DIRECT.>', 'META.>', 'SERVER.>', 'ACCOUNT.>'].map(
    (rest) => ({ outside: rest, inside: `$JS.API.${rest}` }),
  ),
  ...['$KV.>', '$OBJ.>'].map((subject) => ({ outside: subject, inside: subject })),
];

function whole(source: string, subject: string): SubjectMappingOptions {
  return { source, destinations: [{ subject, weight: 100, cluster: '' }] };
}

/** While JetStream runs with this domain. */
export function domainMappings(domain: string, isSystemAccount: boolean): SubjectMappingOptions[] {
  if (domain === '') return [];
  const prefix = `$JS.${domain}.API.`;
  if (isSystemAccount) return [whole(`${prefix}>`, everything)];
  return reached.map(({ outside, inside }) => whole(prefix + outside, inside));
}

/** Of `default_js_domain`, for an account without JetStream. */
export function defaultDomainMappings(options: Options, account: Account): SubjectMappingOptions[] {
  const domain = options.jsAccDefaultDomain[account.name] ?? '';
  if (domain === '' || hasJetStream(account)) return [];
  const prefix = `$JS.${domain}.API.`;
  return reached.map(({ outside, inside }) => whole(inside, prefix + outside));
}

/** Does its configuration, or its JWT, say so? */
export function hasJetStream({ spec }: Account): boolean {
  return spec?.jetstream !== undefined || spec?.jetstreamTiers !== undefined;
}
