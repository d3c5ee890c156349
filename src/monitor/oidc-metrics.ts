import type { OidcStatus } from '../auth/oidc/oidc-status.ts';
import type { MetricName } from './metric-rows.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addOidc(text: MetricsText, providers: readonly OidcStatus[], server: Labels): void {
  for (const { issuer, logins, fetches, keys, keysAgeMs } of providers) {
    const labels: Labels = [...server, ['issuer', issuer]];
    const count = (name: MetricName, results: Record<string, number>): void => {
      for (const [result, value] of Object.entries(results))
        text.add(name, value, [...labels, ['result', result]]);
    };
    count('tnatsd_oidc_logins_total', logins);
    count('tnatsd_oidc_key_fetches_total', fetches);
    text.add('tnatsd_oidc_keys', keys, labels);
    if (keysAgeMs === undefined) continue;
    text.add('tnatsd_oidc_keys_age_seconds', Math.floor(keysAgeMs / 1000), labels);
  }
}
