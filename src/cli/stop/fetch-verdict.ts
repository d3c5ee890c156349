/** Asks a server whether it can stop. One without /stopz is judged by its other monitoring pages. */
import { errorText } from '../../base/error-text.ts';
import {
  countOf,
  isTexts,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { type GroupName, type StopVerdict, stopVerdict } from '../../monitor/stop/stop-verdict.ts';
import type { HttpClient, HttpSender } from '../../platform/http-client.ts';
import { groupsOfJsz } from './groups-of-jsz.ts';

export interface ReportedVerdict extends StopVerdict {
  /** The server has no /stopz, so less was checked. */
  readonly limited: boolean;
}

const limits = { timeoutMs: 30_000, bytesMax: 256 << 20 };
const question = 'is the server running, and is this its monitoring port?';

type Client = HttpClient & HttpSender;

/** A safe verdict comes with a permit. Throws if there is no verdict. */
export async function fetchVerdict(client: Client, base: string): Promise<ReportedVerdict> {
  const stopz = await fetchPage(client, `${base}/stopz`, 'POST');
  if (typeof stopz?.safe === 'boolean') return decodeVerdict(stopz);
  const pages = ['varz', 'routez', 'jsz?accounts=1&streams=1&consumers=1&limit=1000000'];
  const [varz, routez, jsz] = await Promise.all(
    pages.map((page) => fetchPage(client, `${base}/${page}`)),
  );
  if (!varz?.server_id || !routez?.server_id || !jsz?.server_id)
    throw new Error(`${new URL(base).host} did not return monitoring pages: ${question}`);
  const server = textOf(varz.server_name);
  return { ...stopVerdict(server, groupsOfJsz(server, jsz, routez)), limited: true };
}

/** The same for all servers on the machine of this one. */
export async function fetchMachineVerdict(client: Client, base: string): Promise<ReportedVerdict> {
  const stopz = await fetchPage(client, `${base}/stopz?scope=machine`, 'POST');
  // An older tnatsd ignores the scope, and responds for itself alone.
  if (isTexts(stopz?.servers)) return { ...decodeVerdict(stopz), servers: stopz.servers };
  throw new Error(
    textOf(stopz?.error) ||
      `${new URL(base).host} cannot check a machine: that needs a newer tnatsd`,
  );
}

/** Undefined: the server has no such page. */
async function fetchPage(client: Client, url: string, method?: 'POST'): Promise<Json | undefined> {
  const sent = method ? client.send({ method, url, headers: {} }, limits) : client.get(url, limits);
  const { status, statusText, body } = await sent.catch((error: unknown) => {
    throw new Error(`${errorText(error)}: ${question}`, { cause: error });
  });
  if (status === 404) return undefined;
  const page = parseObject(body.toString());
  if (page !== undefined) return page;
  const { host, pathname } = new URL(url);
  throw new Error(`${host}${pathname} did not return JSON (${statusText}): ${question}`);
}

function decodeVerdict(stopz: Json): ReportedVerdict {
  return {
    server: textOf(stopz.server),
    safe: stopz.safe === true,
    ...(isTexts(stopz.restart_errors) && { restart_errors: stopz.restart_errors }),
    at_risk: listOf(stopz.at_risk).map((group) => ({
      ...decodeName(group),
      not_ready: listOf(objectOf(group).not_ready)
        .map(objectOf)
        .map(({ server, error }) => ({ server: textOf(server), error: textOf(error) })),
    })),
    at_risk_count: countOf(stopz.at_risk_count),
    unavailable: listOf(stopz.unavailable).map(decodeName),
    unavailable_count: countOf(stopz.unavailable_count),
    limited: false,
  };
}

function decodeName(group: unknown): GroupName {
  const { kind, account, stream, consumer } = objectOf(group);
  if (kind === 'meta') return { kind };
  const place = { account: textOf(account), stream: textOf(stream) };
  return kind === 'consumer'
    ? { kind, ...place, consumer: textOf(consumer) }
    : { kind: 'stream', ...place };
}
