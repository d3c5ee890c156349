/** One run of a server on a store, for tests in which several programs take turns. */
import { join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { StoreClient } from './store-client.ts';
import { StoreServer, type StoreServerParts } from './store-server.ts';

export const tnatsd = [process.execPath, join(builtRoot, 'bin/nats-server.cjs')];

/** Resolves with the server's log. */
export async function visit(
  parts: StoreServerParts,
  work: (client: StoreClient) => Promise<unknown>,
  signal: NodeJS.Signals = 'SIGINT',
): Promise<string> {
  const server = await StoreServer.start(parts);
  let client: StoreClient | undefined;
  try {
    client = await StoreClient.connect(server.port);
    await work(client);
  } catch (error) {
    console.error(server.log);
    throw error;
  } finally {
    await client?.end();
    await server.stop(signal);
  }
  return server.log;
}

/** The payloads of a stream's messages, in order. */
export async function payloadsOf(
  client: StoreClient,
  stream: string,
  filter = '>',
): Promise<string[]> {
  const payloads: string[] = [];
  for (let seq = 1; ;) {
    const found = await client.api(`STREAM.MSG.GET.${stream}`, { seq, next_by_subj: filter });
    const message = found.message as { seq: number; data: string } | undefined;
    if (message === undefined) return payloads;
    payloads.push(atob(message.data));
    seq = message.seq + 1;
  }
}
