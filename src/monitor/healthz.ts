/** /healthz: whether the server can be used. The status code tells as much as the document. */

import { decodeOperatorClaims } from '../auth/jwt/token.ts';
import { operatorTimeError } from '../auth/jwt/trust.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import { atOnce, inTurns, type Pieces, workTurns } from '../platform/work-turns.ts';
import type { MonitorContext } from './context.ts';
import { clusterFindings, readinessFindings } from './healthz-cluster.ts';
import { type Finding, failure, jetStreamFindings, serverFinding } from './healthz-jetstream.ts';
import { Query } from './query.ts';

export interface HealthzOptions {
  readonly jsEnabled: boolean;
  readonly jsEnabledOnly: boolean;
  readonly jsServerOnly: boolean;
  readonly jsMetaOnly: boolean;
  readonly leafRemotesConnected?: boolean;
  readonly operatorsValid?: boolean;
  readonly account: string;
  readonly stream: string;
  readonly consumer: string;
  readonly details: boolean;
}

export interface HealthzError {
  type: 'CONNECTION' | 'BAD_REQUEST' | 'JETSTREAM' | 'ACCOUNT' | 'STREAM' | 'CONSUMER';
  account: string | undefined;
  stream: string | undefined;
  consumer: string | undefined;
  error: string | undefined;
}

export interface Healthz {
  status: 'ok' | 'unavailable' | 'error';
  /** Not part of the HTTP answer, which has it as its status. */
  status_code: number | undefined;
  error: string | undefined;
  errors: HealthzError[] | undefined;
}

/** Throws BadArgumentError. */
export function healthzOptions(query: Pick<Query, 'bool' | 'text'>): HealthzOptions {
  return {
    jsEnabled: query.bool('js-enabled'),
    jsEnabledOnly: query.bool('js-enabled-only'),
    jsServerOnly: query.bool('js-server-only'),
    jsMetaOnly: query.bool('js-meta-only'),
    leafRemotesConnected: query.bool('leaf-remotes-connected'),
    operatorsValid: query.bool('operators-valid'),
    details: query.bool('details'),
    account: query.text('account'),
    stream: query.text('stream'),
    consumer: query.text('consumer'),
  };
}

/** The options that check everything, and list every error. */
export const wholeHealth = healthzOptions(new Query('details=true'));

/** For a caller that cannot wait. */
export function buildHealthz(context: MonitorContext, options: HealthzOptions): Healthz {
  return atOnce(healthzPieces(context, options));
}

/** With many streams and consumers, other work goes on meanwhile. */
export function healthzInTurns(
  context: MonitorContext,
  options: HealthzOptions,
): Healthz | Promise<Healthz> {
  return inTurns(workTurns(context.scheduler), healthzPieces(context, options));
}

/** The state of health; `status_code` is always set. */
export function* healthzPieces(context: MonitorContext, options: HealthzOptions): Pieces<Healthz> {
  const findings = yield* healthFindings(context, options);
  const [first] = findings;
  const status_code = first?.code ?? 200;
  if (first === undefined)
    return { status: 'ok', status_code, error: undefined, errors: undefined };
  const isUnavailable = options.details
    ? status_code === 503 && first.error.type === 'CONNECTION'
    : status_code === 503 || status_code === 404;
  return {
    status: isUnavailable ? 'unavailable' : 'error',
    status_code,
    error: options.details ? undefined : first.error.error,
    errors: options.details ? findings.map(({ error }) => error) : undefined,
  };
}

/** The reasons for which /healthz fails. */
export function* healthFindings(
  context: MonitorContext,
  options: HealthzOptions,
): Pieces<Finding[]> {
  if (options.account === '' && options.stream !== '')
    return [failure(400, 'BAD_REQUEST', '"account" must not be empty when checking stream health')];
  if (options.stream === '' && options.consumer !== '')
    return [
      failure(400, 'BAD_REQUEST', '"stream" must not be empty when checking consumer health'),
    ];
  const missing = context.notReady();
  if (missing !== undefined)
    return [{ ...failure(500, 'CONNECTION', missing.text), mayPass: missing.mayPass }];
  const cutOff = options.leafRemotesConnected ? (context.unconnectedRemotes?.() ?? []) : [];
  const texts = cutOff.length === 0 && options.operatorsValid ? operatorErrors(context) : cutOff;
  if (texts.length > 0) return texts.map((text) => failure(503, 'CONNECTION', text));
  const js = context.jetstream?.();
  if (!context.options.jetstream.enabled) return [];
  const cluster = clusterOf(js);
  if (options.jsServerOnly) return cluster ? readinessFindings(cluster) : [];
  if (js === undefined) return [serverFinding('JetStream not enabled (10076)')];
  if (options.jsEnabledOnly || options.jsEnabled) return [];
  const findings = cluster
    ? yield* clusterFindings(cluster, options)
    : jetStreamFindings(js, options);
  // The probes for liveness and readiness have returned above, because a restart does not mend a disk.
  if (js.hangError) findings.unshift(serverFinding(js.hangError));
  if (js.declared?.hasTried === false && !options.jsMetaOnly && findings.length === 0)
    return [serverFinding('JetStream is creating the declared streams')];
  return findings;
}

/** None while one of them is valid. */
function operatorErrors({ options, clock }: MonitorContext): string[] {
  const operators = options.operatorJwts.map(decodeOperatorClaims).sort((a, b) => b.exp - a.exp);
  const errors = operators.flatMap((one) => operatorTimeError(one, clock.nowMs() / 1000) ?? []);
  return errors.length < operators.length ? [] : errors.slice(0, 1);
}
