/** A cluster adopts a stream with one replica. This gives it the others back. */
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { wantedReplicasKey } from '../../jetstream/recovery/recovery-protocol.ts';
import { counted } from '../../monitor/findings/wording.ts';
import { waitFor } from '../client/wait-for.ts';
import type { OnProgress } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';

/** It is 0 unless the stream of this info has a restore to finish. */
export function wantedReplicasOf(info: Json | undefined): number {
  return countOf(Number(objectOf(objectOf(info?.config).metadata)[wantedReplicasKey]));
}

/** Resolves with the info of the stream when its replicas and those of its consumers are current. */
export async function addReplicas(to: Destination, onProgress: OnProgress): Promise<Json> {
  const { login } = to;
  const adopted = await infoOf(to);
  if (wantedReplicasOf(adopted) === 0) return adopted;
  const replicas = to.replicas ?? wantedReplicasOf(adopted);
  const config = objectOf(adopted.config);
  if (config.num_replicas !== replicas) {
    await login.updateStream({ ...config, num_replicas: replicas }).catch((error: unknown) => {
      throw new Error(
        `the stream is back, but it cannot get ${counted(replicas, 'replica')}: ${errorText(error)}\nRepeat the command when enough servers are running, or with a lower --replicas.`,
      );
    });
  }
  await waitFor(() => whatIsMissing(to, replicas), 2 * login.timeoutMs, onProgress);
  const info = await infoOf(to);
  delete objectOf(objectOf(info.config).metadata)[wantedReplicasKey];
  await login.updateStream(objectOf(info.config));
  return info;
}

async function infoOf({ login, stream }: Destination): Promise<Json> {
  const info = await login.streamInfo(stream);
  if (info !== undefined) return info;
  throw new Error(
    'the stream has not appeared: read the log of the server, and repeat the command',
  );
}

async function whatIsMissing(to: Destination, replicas: number): Promise<string | undefined> {
  const { login, stream } = to;
  const ofStream = missingIn(await infoOf(to), replicas);
  if (ofStream !== undefined) return ofStream;
  for (const info of await login.whenAvailable(() => login.consumerInfos(stream))) {
    const { durable_name, num_replicas } = objectOf(info.config);
    const missing = durable_name ? missingIn(info, countOf(num_replicas) || replicas) : undefined;
    if (missing !== undefined) return `consumer ${textOf(info.name)}: ${missing}`;
  }
  return undefined;
}

/** Throws if a server is offline, because waiting for it could take any time. */
function missingIn(info: Json, wanted: number): string | undefined {
  const { replicas, desired } = objectOf(info.cluster);
  const followers = listOf(replicas).map(objectOf);
  const offline = followers.find((one) => one.offline === true && one.current !== true);
  if (offline !== undefined)
    throw new Error(
      `the stream is back, but its replica on ${textOf(offline.name)} is offline.\nRepeat the command when that server is running, or with a lower --replicas.`,
    );
  const behind = followers
    .filter(({ current }) => current !== true)
    .map(({ name, lag }) => `${textOf(name)} is behind by ${countOf(lag)}`);
  if (behind.length > 0) return behind.join(', ');
  return desired || followers.length + 1 < wanted ? 'the replicas are joining' : undefined;
}
