import { parseObject } from '../../base/foreign-json.ts';

/** CONNECT of a route, as the other side sends it: what is of a wrong type counts as absent. */
export interface RouteConnect {
  /** Of clients only: this is not their port. */
  readonly lang: string;
  /** Of gateways only. */
  readonly gateway: string;
  readonly user: string;
  readonly pass: string;
  /** The id of the server. */
  readonly name: string;
  readonly cluster: string;
  /** The name of its cluster is made up. */
  readonly isDynamic: boolean;
}

/** Undefined for what is no CONNECT. */
export function decodeRouteConnect(json: string): RouteConnect | undefined {
  const parsed = parseObject(json);
  if (parsed === undefined) return undefined;
  const text = (key: string): string => {
    const value = Object.hasOwn(parsed, key) ? parsed[key] : '';
    return typeof value === 'string' ? value : '';
  };
  return {
    lang: text('lang'),
    gateway: text('gateway'),
    user: text('user'),
    pass: text('pass'),
    name: text('name'),
    cluster: text('cluster'),
    isDynamic: Object.hasOwn(parsed, 'cluster_dynamic') && parsed['cluster_dynamic'] === true,
  };
}
