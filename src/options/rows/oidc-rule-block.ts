/** The `rules` of an OpenID Connect provider. */

import { connectionTypes } from '../../auth/auth-user.ts';
import { nameTemplate } from '../../auth/name-template.ts';
import { hasBrokenTemplate } from '../../auth/oidc/claim-templates.ts';
import type { ClaimCondition, OidcRule } from '../../auth/oidc/oidc-options.ts';
import { entriesOf } from '../../auth/permission-entries.ts';
import { goQuote } from '../../base/go-quote.ts';
import { type ConfNode, isConfArray, isConfMap } from '../../conf/node.ts';
import { unescapedKey } from '../read/free-readers.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { asArray, asMap } from '../read/readers.ts';
import { asChildren, type OptionRow, readEntries } from './option-row.ts';
import { permissionRows, readPermissions } from './permissions.ts';
import { userQuotaRows } from './rate-limit-block.ts';
import { factsOf, stringRow } from './row-makers.ts';
import { readConnectionTypes } from './users-block.ts';

export const oidcRuleRows: OptionRow<OidcRule>[] = [
  {
    keys: ['match'],
    shape: 'map',
    ...factsOf({
      doc: 'Claims, by name or JSON pointer, each with the value or one of the values that it must have. A `*` at the end of a value matches any suffix.',
      byDefault: 'every token',
    }),
    read: (_context, node, rule) => {
      rule.match = [...asMap(node).entries].map(([claim, value]) => readCondition(claim, value));
      if (rule.match.length === 0)
        throw new ConfigError(node, 'oidc: match is empty; leave it out to match every token');
    },
  },
  stringRow(['account'], { doc: 'The account of the user.', byDefault: '$G' }, (rule, value) => {
    rule.account = value;
  }),
  {
    keys: ['permissions'],
    shape: 'block',
    children: asChildren(permissionRows),
    ...factsOf({
      doc: 'What the user may publish and subscribe to. Subjects may contain `{{claim(name)}}` and `{{claim-hex(name)}}`.',
      byDefault: "the account's `default_permissions`",
    }),
    read: readRulePermissions,
  },
  {
    keys: ['allowed_connection_types'],
    shape: 'strings',
    ...factsOf({ doc: `Kinds of connection: ${connectionTypes.join(', ')}.`, byDefault: 'all' }),
    read: readConnectionTypes,
  },
  ...userQuotaRows<OidcRule>(),
];

function readCondition(key: string, node: ConfNode): ClaimCondition {
  const claim = unescapedKey(key);
  const items = isConfArray(node.value) ? node.value.items : [node];
  const values = items.flatMap(({ value }) =>
    typeof value === 'string' || typeof value === 'boolean' || typeof value === 'bigint'
      ? String(value)
      : [],
  );
  if (values.length > 0 && values.length === items.length) return { claim, values };
  const wanted = 'a string, a whole number, a boolean or a list of these';
  const advice = isConfMap(node.value) ? `; write a nested claim as "/${claim}/name"` : '';
  throw new ConfigError(node, `oidc: the match of ${goQuote(claim)} must be ${wanted}${advice}`);
}

function readRulePermissions(context: ParseContext, node: ConfNode, rule: OidcRule): void {
  rule.permissions = readPermissions(context, node.value, node);
  const broken = entriesOf(rule.permissions).find((entry) =>
    hasBrokenTemplate(entry.replaceAll(nameTemplate, 'x')),
  );
  if (broken === undefined) return;
  const known = 'the templates are {{name()}}, {{claim(name)}} and {{claim-hex(name)}}';
  throw new ConfigError(node, `oidc: ${goQuote(broken)} has an unknown template; ${known}`);
}

function emptyRule(): OidcRule {
  return { match: [], account: '$G', permissions: undefined, allowedConnectionTypes: undefined };
}

export function readOidcRules(context: ParseContext, node: ConfNode): OidcRule[] {
  asArray(node);
  return readBlocks(context, node, oidcRuleRows, emptyRule);
}

/** Reads one block or a list of them. `check` returns what is wrong with a block whose keys were all readable. */
export function readBlocks<Block>(
  context: ParseContext,
  node: ConfNode,
  rows: readonly OptionRow<Block>[],
  create: () => Block,
  check?: (block: Block) => string | undefined,
): Block[] {
  const items = isConfArray(node.value) ? node.value.items : [node];
  return items.map((item) => {
    const block = create();
    const before = context.errors.length;
    readEntries(context, asMap(item), rows, block);
    const error = context.errors.length === before ? check?.(block) : undefined;
    if (error !== undefined) context.error(item, `oidc: ${error}`);
    return block;
  });
}
