/**
 * The request for the consumer that a mirror or a source reads with: made anew there, or, where the configuration names
 * one that is there, set back to what was acknowledged.
 *
 * Behaviour matched: setupMirrorConsumer, trySetupSourceConsumer of 2.15.2. The request says which API level it needs;
 * an older server is asked again with less.
 */

import { Buffer } from 'node:buffer';
import { base62Digits } from '../../base/base62.ts';
import { goJson } from '../../base/go-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { hasFeatureFlag } from '../../options/feature-flags.ts';
import type { Random } from '../../platform/clock.ts';
import { marks } from '../../subject/internal-subjects.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { neededFromKey } from '../config/source-name.ts';
import type { StreamSource } from '../config/stream-config.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { HistoryCheck } from './history-check.ts';
import { sourceFilters } from './source-transforms.ts';
import type { UpstreamRules } from './upstream.ts';

type StreamView = Pick<StreamContext, 'account' | 'name'>;

const heartbeatNs = 1_000_000_000n;
const ackWaitNs = 22n * 3_600_000_000_000n;
/** The consumer goes by itself when nobody has listened for so long. */
const inactiveNs = 10_000_000_000n;

export interface UpstreamRequest {
  readonly reply: string;
  readonly subject: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

export function randomLetters(random: Random): string {
  return Array.from({ length: 8 }, () => base62Digits[random.below(62)]).join('');
}

/** `level`: the API level that the other server is asked to have; 0: any. */
export function upstreamRequest(
  stream: StreamView,
  rules: UpstreamRules,
  level: number,
  check: HistoryCheck | undefined,
): UpstreamRequest {
  const { source } = rules;
  const header = requestHeader(rules, level);
  if (source.consumer !== undefined) {
    const reset = `CONSUMER.RESET.${source.name}.${source.consumer.name ?? ''}`;
    return {
      subject: apiSubject(source, reset),
      reply: replyFor(
        stream.account,
        source,
        wireSubject(`${source.name}.${source.consumer.name ?? ''}`),
      ),
      header,
      payload: Buffer.alloc(0),
    };
  }
  const config = consumerConfig(stream, rules, level > 0, check);
  const { filter_subject: filter, name } = config;
  const create = `CONSUMER.CREATE.${source.name}`;
  const request = { stream_name: source.name, config, action: '' };
  return {
    subject: apiSubject(source, filter === undefined ? create : `${create}.${name}.${filter}`),
    reply: replyFor(stream.account, source, wireSubject(`${source.name}.${name}`)),
    header,
    payload: Buffer.from(goJson(request), 'utf8'),
  };
}

/** With `js_api_reply_v2` it says whose it is, so that a leaf node can be permitted only its own. `names`: `stream.consumer`, as on the wire. */
export function replyFor(account: AccountContext, source: Origin, names: string): string {
  const { host, js, name } = account;
  const scope = hasFeatureFlag(host.options, 'js_api_reply_v2')
    ? `${wireSubject(js.domain || '_')}.${nameHash(name)}.${names}.`
    : '';
  return `$JSC.R.${scope}${inboxToken(account, source)}`;
}

/** An origin in this JetStream is behind no leaf node but a member, unless `default_js_domain` has taken the border away. */
function inboxToken({ host, name }: AccountContext, { external }: Origin): string {
  const letters = randomLetters(host.random);
  const isHere = external === undefined && !Object.hasOwn(host.options.jsAccDefaultDomain, name);
  return isHere ? marks.members + letters.slice(1) : letters;
}

function requestHeader({ kind, identity }: UpstreamRules, level: number): Buffer | undefined {
  if (level === 0) return undefined;
  const needs = `Nats-Required-Api-Level: ${level}\r\n`;
  const known = kind === 'source' && level >= 5 ? `Nats-Stream-Identity: ${identity}\r\n` : '';
  return Buffer.from(`NATS/1.0\r\n${needs}${known}\r\n`, 'latin1');
}

export function apiSubject({ external }: StreamSource, rest: string): string {
  const prefix = external === undefined ? '$JS.API' : external.api;
  return wireSubject(`${prefix}.${rest}`.replaceAll('..', '.'));
}

function consumerConfig(
  stream: StreamView,
  rules: UpstreamRules,
  sourcing: boolean,
  check: HistoryCheck | undefined,
): ConsumerConfig {
  const { kind, source, consumerName } = rules;
  const { name, account } = stream;
  const { domain, host } = account.js;
  const letter = kind === 'mirror' ? 'M' : 'S';
  const deliver = source.external?.deliver || '$JS';
  const tag = kind === 'mirror' ? '_nats.mirror' : '_nats.src';
  const metadata = new Map([
    [`${tag}.stream`, name],
    [`${tag}.acc`, account.name],
  ]);
  if (domain !== '') metadata.set(`${tag}.domain`, domain);
  const usual = rules.start();
  if (check?.start.opt_start_seq !== undefined && check.shortEnd === undefined) {
    const needed = Math.max(check.last.sequence + 1, Number(usual.opt_start_seq ?? 0n));
    metadata.set(neededFromKey, String(needed));
  }
  const start = check === undefined ? usual : { ...sourceFilters(source), ...check.start };
  return {
    name: sourcing ? consumerName : `${consumerName}_${randomLetters(host.random)}`,
    deliver_policy: 'all',
    ack_policy: 'none',
    ack_wait: ackWaitNs,
    max_deliver: 1,
    replay_policy: 'instant',
    flow_control: true,
    deliver_subject: `${deliver}.${letter}.${inboxToken(account, source)}`.replaceAll('..', '.'),
    idle_heartbeat: heartbeatNs,
    inactive_threshold: inactiveNs,
    num_replicas: 0,
    direct: true,
    sourcing: sourcing || undefined,
    metadata,
    ...start,
  };
}

/** Says whether a stream is in another account or domain. */
export type Origin = { readonly external?: object | undefined };
