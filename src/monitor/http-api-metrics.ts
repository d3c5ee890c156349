import type { Labels, MetricsText } from './metrics-text.ts';

export interface HttpApiNumbers {
  readonly connections: number;
  readonly logins: number;
  readonly eventStreams: number;
  readonly droppedConnections: number;
  /** By HTTP status. */
  readonly responses: ReadonlyMap<number, number>;
}

export function addHttpApi(
  text: MetricsText,
  numbers: HttpApiNumbers | undefined,
  labels: Labels,
): void {
  if (numbers === undefined) return;
  text.add('tnatsd_http_api_connections', numbers.connections, labels);
  text.add('tnatsd_http_api_logins', numbers.logins, labels);
  text.add('tnatsd_http_api_event_streams', numbers.eventStreams, labels);
  text.add('tnatsd_http_api_dropped_connections_total', numbers.droppedConnections, labels);
  for (const [status, count] of numbers.responses) {
    text.add('tnatsd_http_api_responses_total', count, [...labels, ['status', String(status)]]);
  }
}
