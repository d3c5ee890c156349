/** The streams in the quarantine of this server that wait for a decision. Deleted ones leave it by themselves. */
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { orphansFolder } from '../../jetstream/replication/quarantine.ts';
import { storeNames, streamFolders } from '../../store/format/meta-files.ts';
import { asideMax, type ServerFacts } from './facts.ts';

/** Folders that are listed for one report. */
const listingsMax = 4 * asideMax;

export async function quarantinedStreams(
  js: JetStream | undefined,
): Promise<ServerFacts['quarantined']> {
  if (js === undefined) return [];
  let listings = 0;
  const list = async (path: string): Promise<string[]> =>
    ++listings > listingsMax ? [] : js.host.disk.readdir(path).catch(() => []);
  const strays = `${js.storeDir}.quarantine/${orphansFolder}`;
  const found = new Map<string, { account: string; stream: string }>();
  const times = (await list(strays)).filter((name) => !name.startsWith('deleted-'));
  for (const time of times.sort().reverse()) {
    for (const account of await list(`${strays}/${time}`)) {
      for (const stream of await streamsIn(`${strays}/${time}/${account}`, list))
        found.set(`${stream} ${account}`, { account, stream });
    }
  }
  return [...found.values()].slice(0, asideMax);
}

async function streamsIn(
  account: string,
  list: (path: string) => Promise<string[]>,
): Promise<string[]> {
  const streams: string[] = [];
  for (const folder of streamFolders) {
    for (const stream of await list(`${account}/${folder}`)) {
      // The folder of a consumer lies in one that has the name of its stream, and nothing else.
      const names = await list(`${account}/${folder}/${stream}`);
      if (names.some((one) => one !== storeNames.consumers)) streams.push(stream);
    }
  }
  return streams;
}
