/**
 * What names a consumer in the subjects it hands out (`$JS.ACK.…`, `$JS.FC.…`): stream and consumer, and with the
 * feature flag `js_ack_fc_v2` domain and hash of the account in front. It listens on both forms always.
 */

import { nameHash } from '../../../base/name-hash.ts';
import { perOwner } from '../../../base/per-owner.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import type { AccountContext } from '../../context/account-context.ts';

interface Named {
  readonly account: { readonly name: string; readonly js: { readonly domain: string } };
  readonly stream: { readonly name: string };
  readonly name: string;
}

export function subjectNames(consumer: Named & { readonly account: AccountContext }): string {
  const { js_ack_fc_v2: newForm } = consumer.account.host.options.featureFlags;
  return newForm === true ? newNames(consumer) : oldNames(consumer);
}

export function oldNames({ stream, name }: Named): string {
  return wireSubject(`${stream.name}.${name}`);
}

const hashOf = perOwner(({ name }: Named['account']) => nameHash(name));

export function newNames(consumer: Named): string {
  const { account } = consumer;
  return `${wireSubject(account.js.domain) || '_'}.${hashOf(account)}.${oldNames(consumer)}`;
}
