/** `tnatsd declarations`: prints the streams of running servers as a file for the option `declarations`. */

import { errorText } from '../base/error-text.ts';
import { countOf, type Json, listOf, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { type CommandLine, expectWords } from './command-line.ts';
import { declarationsText } from './declarations-text.ts';
import { printable } from './doctor-verdict.ts';
import { ExistingStreams } from './existing-streams.ts';
import { monitorUrl } from './monitor-url.ts';
import { print } from './print.ts';

const limits = { timeoutMs: 60_000, bytesMax: 256 << 20 };
const accountsAtOnce = 256;
const pagesMax = 4096;

export async function declarationsCommand(line: CommandLine, program: string): Promise<number> {
  expectWords(line, 'some', 'the monitoring port of at least one server');
  const { flags, words: urls } = line;
  const complain = (text: string): void => print(2, `${program}: ${printable(text)}\n`);
  const client = new NodeHttpClient(undefined);
  try {
    const file = await collect(client, urls, (text) => complain(`warning: ${text}`));
    print(1, declarationsText(file, flags.has('json')));
    return 0;
  } catch (error) {
    complain(errorText(error));
    return 1;
  } finally {
    client.close();
  }
}

async function collect(
  client: NodeHttpClient,
  urls: readonly string[],
  warn: (line: string) => void,
): Promise<Json> {
  const existing = new ExistingStreams(warn);
  const asked = new Set<string>();
  let clusterSize = 0;
  for (const url of urls) {
    for (let page = 0; page < pagesMax; page++) {
      const jsz = await fetchJsz(client, url, page * accountsAtOnce);
      asked.add(textOf(jsz.server_id));
      clusterSize = Math.max(clusterSize, countOf(objectOf(jsz.meta_cluster).cluster_size));
      const accounts = listOf(jsz.account_details);
      for (const account of accounts) existing.addAccount(objectOf(account));
      if (accounts.length < accountsAtOnce) break;
    }
  }
  if (asked.size < clusterSize)
    warn(
      `only ${asked.size} of ${clusterSize} servers were queried, so streams and consumers may be missing: list all servers of the cluster`,
    );
  return existing.buildFile();
}

async function fetchJsz(client: NodeHttpClient, given: string, offset: number): Promise<Json> {
  const url = monitorUrl(given, 'jsz');
  url.search = `accounts=1&streams=1&consumers=1&config=1&limit=${accountsAtOnce}&offset=${offset}`;
  const question = 'is it the monitoring port of a server?';
  const { status, statusText, body } = await client
    .get(url.href, limits)
    .catch((error: unknown) => {
      throw new Error(`${errorText(error)}: ${question}`, { cause: error });
    });
  const jsz = status === 200 ? parseObject(body.toString()) : undefined;
  if (jsz === undefined || textOf(jsz.server_id) === '')
    throw new Error(
      `${url.host}${url.pathname} did not return JetStream information (${statusText}): ${question}`,
    );
  if (jsz.disabled === true)
    throw new Error(`${url.host} does not have JetStream enabled: remove it from the list`);
  return jsz;
}
