/** `rate_limit`, which users, OIDC rules, accounts and listeners have, and `max_connections` of a user. */
import type { RateLimit, UserQuota } from '../../auth/rate-limit.ts';
import type { ConfNode } from '../../conf/node.ts';
import { readAmount } from '../read/free-readers.ts';
import { ConfigError, UnreadableValue } from '../read/parse-context.ts';
import { parseAmount } from '../read/quantities.ts';
import { asMap } from '../read/readers.ts';
import { freeDurationRow } from './free-duration-row.ts';
import { asChildren, type OptionRow, readEntries } from './option-row.ts';
import { factsOf } from './row-makers.ts';

type Draft = { -readonly [Field in keyof RateLimit]: RateLimit[Field] };

/** Waiting connections are served every 20 ms. A shorter burst than this would lose allowance in between. */
const burstMs = { min: 100, max: 3_600_000 } as const;

const perSecond = /\s*(?:\/|\sper\s)\s*(?:s|sec|second)\s*$/i;
const rateAdvice = {
  size: 'the rate is per second, so write it as 1048576, 512KB or 10MB/s',
  integer: 'the rate is per second, so write it as 10000, 10k or 100/s',
} as const;
const burstMeaning = 'burst is a time, such as 2s, for which a client can save up its unused rate';

function positive(node: ConfNode, name: string, amount: bigint): number {
  if (amount < 1n)
    throw new ConfigError(node, `${name} must be at least 1; leave it out for no limit`);
  return Number(amount);
}

function readRate(node: ConfNode, name: string, shape: 'size' | 'integer'): number {
  const { value } = node;
  const amount =
    typeof value === 'string' ? parseAmount(value.replace(perSecond, '')) : readAmount(node, shape);
  if (amount === undefined) throw new UnreadableValue(node, shape, rateAdvice[shape]);
  if (amount < 1n && typeof value === 'string')
    throw new UnreadableValue(node, shape, 'it must be at least 1; leave it out for no limit');
  return positive(node, `rate_limit: ${name}`, amount);
}

const rateRows: OptionRow<Draft>[] = [
  {
    keys: ['msgs'],
    shape: 'integer',
    ...factsOf({
      doc: 'Publishes and subscribes per second, such as `100` or `100/s`.',
      byDefault: 'unlimited',
    }),
    read: (_context, node, limit) => {
      limit.msgsPerSecond = readRate(node, 'msgs', 'integer');
    },
  },
  {
    keys: ['bytes'],
    shape: 'size',
    ...factsOf({
      doc: 'Published bytes per second, such as `10MB` or `10MB/s`.',
      byDefault: 'unlimited',
    }),
    read: (_context, node, limit) => {
      limit.bytesPerSecond = readRate(node, 'bytes', 'size');
    },
  },
  freeDurationRow(
    ['burst'],
    { doc: 'How long unused rate can accumulate for a burst, from 100ms to 1h.', byDefault: '1s' },
    (limit, ns) => {
      limit.burstMs = Number(ns) / 1e6;
    },
    `${burstMeaning}; it is not a number of messages, and a number without a unit counts seconds`,
  ),
];

/** `whose` completes "A rate limit …". */
export function rateLimitRow<Target extends Pick<UserQuota, 'rateLimit'>>(
  whose: string,
): OptionRow<Target> {
  return {
    keys: ['rate_limit'],
    shape: 'block',
    children: asChildren(rateRows),
    ...factsOf({ doc: `A rate limit ${whose}. Only tnatsd has this option.` }),
    read(context, node, target) {
      const limit: Draft = { msgsPerSecond: 0, bytesPerSecond: 0, burstMs: 1000 };
      const errorsBefore = context.errors.length;
      readEntries(context, asMap(node), rateRows, limit);
      if (context.errors.length > errorsBefore) return;
      if (limit.msgsPerSecond + limit.bytesPerSecond === 0)
        throw new ConfigError(node, 'rate_limit needs msgs, bytes or both');
      if (limit.burstMs < burstMs.min || limit.burstMs > burstMs.max)
        throw new ConfigError(
          node,
          `rate_limit: burst must be between 100ms and 1h; ${burstMeaning}`,
        );
      target.rateLimit = limit;
    },
  };
}

export function userQuotaRows<Target extends UserQuota>(): OptionRow<Target>[] {
  return [
    rateLimitRow('that all connections of the user to this server share'),
    {
      keys: ['max_connections'],
      shape: 'integer',
      ...factsOf({
        doc: 'Maximum number of connections of the user to this server. Only tnatsd has this option.',
        byDefault: 'unlimited',
      }),
      read: (_context, node, user) => {
        user.maxConnections = positive(node, 'max_connections', readAmount(node, 'integer'));
      },
    },
  ];
}
