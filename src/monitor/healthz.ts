/** /healthz: whether the server can be used. The status code tells as much as the document. */

import { decodeOperatorClaims } from '../auth/jwt/token.ts';
import { operatorTimeError } from '../auth/jwt/trust.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import type { MonitorContext } from './context.ts';
import { clusterFindings } from './healthz-cluster.ts';
import { type Finding, jetStreamFindings, serverFinding } from './healthz-jetstream.ts';
import type { Query } from './query.ts';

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
export function healthzOptions(query: Query): HealthzOptions {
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

/** The state of health; `status_code` is always set. */
export function buildHealthz(context: MonitorContext, options: HealthzOptions): Healthz {
  if (options.account === '' && options.stream !== '') {
    const text = '"account" must not be empty when checking stream health';
    return failure(options, 400, 'BAD_REQUEST', text);
  }
  if (options.stream === '' && options.consumer !== '') {
    const text = '"stream" must not be empty when checking consumer health';
    return failure(options, 400, 'BAD_REQUEST', text);
  }
  const missing = context.notReady();
  if (missing !== undefined) return failure(options, 500, 'CONNECTION', missing);
  const cutOff = options.leafRemotesConnected ? (context.unconnectedRemotes?.() ?? []) : [];
  const texts = cutOff.length === 0 && options.operatorsValid ? operatorErrors(context) : cutOff;
  if (texts.length > 0)
    return { ...failure(options, 503, 'CONNECTION', ...texts), status: 'unavailable' };
  const js = context.jetstream?.();
  const good: Healthz = { status: 'ok', status_code: 200, error: undefined, errors: undefined };
  if (options.jsServerOnly || !context.options.jetstream.enabled) return good;
  if (js === undefined) return unavailable(options, [notEnabled]);
  if (options.jsEnabledOnly || options.jsEnabled) return good;
  const cluster = clusterOf(js);
  const findings = cluster ? clusterFindings(cluster, options) : jetStreamFindings(js, options);
  // The probes for liveness and readiness have returned above, because a restart does not mend a disk.
  if (js.hangError) findings.unshift(serverFinding(js.hangError));
  if (js.declared?.hasTried === false && !options.jsMetaOnly && findings.length === 0)
    return unavailable(options, [creating]);
  return findings.length === 0 ? good : unavailable(options, findings);
}

/** None while one of them is valid. */
function operatorErrors({ options, clock }: MonitorContext): string[] {
  const operators = options.operatorJwts.map(decodeOperatorClaims).sort((a, b) => b.exp - a.exp);
  const errors = operators.flatMap((one) => operatorTimeError(one, clock.nowMs() / 1000) ?? []);
  return errors.length < operators.length ? [] : errors.slice(0, 1);
}

const notEnabled = serverFinding('JetStream not enabled (10076)');
const creating = serverFinding('JetStream is creating the declared streams');

function unavailable({ details }: HealthzOptions, findings: Finding[]): Healthz {
  const [first] = findings;
  const status_code = first?.code;
  if (details) {
    const errors = findings.map(({ error }) => error);
    return { status: 'error', status_code, error: undefined, errors };
  }
  return { status: 'unavailable', status_code, error: first?.error.error, errors: undefined };
}

function failure(
  options: HealthzOptions,
  code: number,
  type: HealthzError['type'],
  ...texts: string[]
): Healthz {
  if (!options.details) {
    return { status: 'error', status_code: code, error: texts[0], errors: undefined };
  }
  const none = { account: undefined, stream: undefined, consumer: undefined };
  const errors = texts.map((error) => ({ type, ...none, error }));
  return { status: 'error', status_code: code, error: undefined, errors };
}
