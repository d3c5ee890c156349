import { isAnyPublicNkey, shownNkey } from '../../auth/nkeys.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { goTypeName } from '../read/go-values.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { asString, expectItems, expectMap } from '../read/readers.ts';
import type { Options } from '../types.ts';
import { readBlockArray } from './listen-rows.ts';
import { asChildren, type OptionRow, readEntries } from './option-row.ts';
import { factsOf } from './row-makers.ts';

interface TrustedProxy {
  key: string;
}

const trustedRows: OptionRow<TrustedProxy>[] = [
  {
    keys: ['key', 'public_key'],
    shape: 'string',
    ...factsOf({ doc: 'Public nkey of the proxy.' }),
    read: (_context, node, proxy) => {
      proxy.key = asString(node);
      if (isAnyPublicNkey(proxy.key)) return;
      throw new ConfigError(node, `invalid proxy key ${goQuote(shownNkey(proxy.key))}`);
    },
  },
];

const proxiesRows: OptionRow<{ trusted: TrustedProxy[] }>[] = [
  {
    keys: ['trusted'],
    shape: 'block array',
    children: asChildren(trustedRows),
    ...factsOf({ doc: 'Proxies whose signature of the nonce is accepted.' }),
    read: (context, node, proxies) => {
      proxies.trusted = readTrusted(context, node);
    },
  },
];

function readTrusted(context: ParseContext, node: ConfNode): TrustedProxy[] {
  const items = expectItems(node, "expected proxies' trusted field to be an array, got ");
  return readBlockArray(context, items, {
    rows: trustedRows,
    create: () => ({ key: '' }),
    notMap: (item) =>
      `expected proxies' trusted entry to be a map/struct, got ${goTypeName(item.value)}`,
  });
}

/** `proxies {}`: which proxies may connect clients on their behalf. */
export const proxiesRow: OptionRow<Options> = {
  keys: ['proxies'],
  shape: 'block',
  children: asChildren(proxiesRows),
  ...factsOf({
    doc: 'Trusted proxies: clients with proxy_required must come through one.',
    reload: 'hot',
    fields: ['proxies'],
    shownBy: 'test/auth/login.slow.test.ts: proxies: who must come through one shows its signature',
  }),
  read: (context, node, options) => {
    const map = expectMap(node, 'expected proxies to be a map/struct, got ');
    options.proxies = { trusted: [] };
    readEntries(context, map, proxiesRows, options.proxies);
  },
};
