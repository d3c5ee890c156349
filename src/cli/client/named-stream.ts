/** The stream that a command is about, and the requests that it sends to single servers about it. */

import { errorText } from '../../base/error-text.ts';
import { type Json, listOf, textOf } from '../../base/foreign-json.ts';
import { isAssetName } from '../../jetstream/config/asset-names.ts';
import {
  decodeServer,
  type RecoveryRequest,
  type RecoveryServer,
  recoveryMember,
} from '../../jetstream/recovery/recovery-protocol.ts';
import { type CommandLine, UsageError } from '../command-line.ts';
import { meantStream } from '../stream-names.ts';
import type { Job } from '../terminal.ts';
import { isApiError, SilenceError } from './client-errors.ts';
import { Login, placeText, serverTimeoutOf } from './login.ts';

export interface NamedStream {
  readonly login: Login;
  readonly stream: string;
}

export interface Survey {
  readonly responses: { readonly server: string; readonly json: Json }[];
  /** A sentence for each server that has not responded, or has failed. */
  readonly failures: string[];
}

/** A server that has just crashed still counts as online, and an older one stays silent. */
const surveyMs = 5000;

export const labelOf = ({ login, stream }: NamedStream): string =>
  `${placeText(login)} > ${stream}`;

/** Reads the name of the stream, `--context` and `--timeout`. Throws if one of them is wrong. */
export function jobOnStream(
  line: CommandLine,
  work: (named: NamedStream) => Promise<string[]>,
): Job {
  const [stream, ...others] = line.words;
  if (stream === undefined || others.length > 0) throw new UsageError('name one stream');
  if (!isAssetName(stream)) throw new UsageError(`"${stream}" cannot be the name of a stream`);
  const timeoutMs = serverTimeoutOf(line);
  return async () => {
    const login = await Login.open(line.flags.get('context') ?? '', timeoutMs);
    return login.closeAfter(work({ login, stream }));
  };
}

/** Replaces the name of a bucket with that of its stream. */
export async function withStoredName({ login, stream }: NamedStream): Promise<NamedStream> {
  const names = await login.whenAvailable(() => login.streamNames());
  return { login, stream: meantStream(stream, names) };
}

export function askServer(
  { login, stream }: NamedStream,
  request: RecoveryRequest,
  timeoutMs?: number,
): Promise<Json> {
  return login.exactApi(`STREAM.RESTORE.${stream}`, { [recoveryMember]: request }, timeoutMs);
}

/** All servers that run JetStream together, by name. */
export async function serversOf({ login, stream }: NamedStream): Promise<RecoveryServer[]> {
  const request = { [recoveryMember]: { action: 'servers' } };
  const response = await login.insist(`STREAM.RESTORE.${stream}`, request).catch((error) => {
    if (!isApiError(error, 'JSInvalidJSON')) throw error;
    return undefined;
  });
  const servers = listOf(response?.servers).map(decodeServer);
  if (servers.length > 0) return servers.sort((a, b) => (a.name < b.name ? -1 : 1));
  throw new Error(
    'the server, or the meta leader of its cluster, is a nats-server or a tnatsd before 0.9.0: upgrade it, or let another server lead',
  );
}

/** The tnatsd servers that have the stream. There are none beside a nats-server. */
export async function keepersOf(target: NamedStream): Promise<RecoveryServer[]> {
  const servers = await serversOf(target).catch((error: unknown) => {
    if (error instanceof SilenceError) throw error;
    return [];
  });
  return servers.filter(({ hasReplica, mayRespond }) => hasReplica && mayRespond);
}

export async function surveyServers(
  named: NamedStream,
  servers: readonly RecoveryServer[],
  action: string,
  receipt?: string,
): Promise<Survey> {
  const ask = async ({ name: server, mayRespond }: RecoveryServer) => {
    if (!mayRespond) return `${server} is offline, or is a nats-server`;
    return askServer(
      named,
      { action, server, receipt },
      Math.min(surveyMs, named.login.timeoutMs),
    ).then(
      (json) => ({ server, json }),
      (error: unknown) => `${server} could not be asked: ${errorText(error)}`,
    );
  };
  const results = await Promise.all(servers.map(ask));
  return {
    responses: results.filter((one) => typeof one !== 'string'),
    failures: results.filter((one) => typeof one === 'string'),
  };
}

/** The receipts of restores in the responses to `copies`. */
export const receiptsIn = (responses: Survey['responses']): string[] =>
  responses.flatMap(({ json }) => listOf(json.receipts).map(textOf));
