/**
 * The part of /healthz that is about JetStream of a single server: streams that could not be recovered, that lost
 * data, and a disk that takes no writes; or whether one account, stream or consumer is there.
 */
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { JsAccount } from '../jetstream/local/js-account.ts';
import type { HealthzError, HealthzOptions } from './healthz.ts';

export interface Finding {
  /** 404 for what is not there. */
  readonly code: number;
  readonly error: HealthzError;
}

/** What is wrong; without details the first one is enough. */
export function jetStreamFindings(js: JetStream, options: HealthzOptions): Finding[] {
  const { account: name, stream: streamName, consumer: consumerName } = options;
  const account = js.account(name);
  if (account?.account.expired) {
    return [
      {
        code: 503,
        error: { ...accountError(name), error: `JetStream account '${name}' is expired` },
      },
    ];
  }
  const unserved = js.unserved.filter((one) => one.account === name);
  if (name !== '' && account === undefined && unserved.length === 0) {
    return [missing('ACCOUNT', options)];
  }
  const findings: Finding[] = [...serverFindings(js), ...unservedFindings(js, name, streamName)];
  for (const account of js.accounts.values()) {
    if (name === '' || account.name === name)
      findings.push(...accountFindings(account, streamName));
  }
  if (streamName === '') return findings;
  const stream = account?.streams.get(streamName);
  if (stream === undefined) {
    const isThere = unserved.some(({ stream }) => stream === undefined || stream === streamName);
    if (isThere || account?.offline.has(streamName)) return findings;
    return [missing('STREAM', options)];
  }
  if (consumerName !== '' && stream.consumers.get(consumerName) === undefined) {
    return [missing('CONSUMER', options)];
  }
  return findings;
}

export function missing(type: 'ACCOUNT' | 'STREAM' | 'CONSUMER', options: HealthzOptions): Finding {
  const { account, stream, consumer } = options;
  const error = {
    ACCOUNT: `JetStream account "${account}" not found`,
    STREAM: `JetStream stream "${stream}" not found on account "${account}"`,
    CONSUMER: `JetStream consumer "${consumer}" not found for stream "${stream}" on account "${account}"`,
  }[type];
  return {
    code: 404,
    error: {
      type,
      account,
      stream: type === 'ACCOUNT' ? undefined : stream,
      consumer: type === 'CONSUMER' ? consumer : undefined,
      error,
    },
  };
}

export function* serverFindings(js: JetStream): Generator<Finding> {
  const { error } = js.committer;
  if (error !== undefined) yield serverFinding(`JetStream write error: ${error}`);
}

export function serverFinding(error: string): Finding {
  const none = { account: undefined, stream: undefined, consumer: undefined };
  return { code: 503, error: { type: 'JETSTREAM', ...none, error } };
}

/** Streams on disk that no account serves. */
function* unservedFindings(js: JetStream, name: string, wanted: string): Generator<Finding> {
  for (const { account, stream } of js.unserved) {
    if (name !== '' && name !== account) continue;
    if (stream === undefined) {
      const error = `JetStream account '${account}' could not be resolved`;
      yield { code: 503, error: { ...accountError(account), error } };
    } else if (wanted === '' || wanted === stream) {
      const error = `JetStream stream '${account} > ${stream}' could not be recovered`;
      yield { code: 503, error: { type: 'STREAM', account, stream, consumer: undefined, error } };
    }
  }
}

export function accountError(account: string): HealthzError {
  return { type: 'ACCOUNT', account, stream: undefined, consumer: undefined, error: undefined };
}

export function* accountFindings(account: JsAccount, wanted: string): Generator<Finding> {
  const finding = (stream: string, what: string): Finding => {
    const error = `JetStream stream '${account.name} > ${stream}' ${what}`;
    const place = { account: account.name, stream, consumer: undefined };
    return { code: 503, error: { type: 'STREAM', ...place, error } };
  };
  for (const name of account.offline.keys()) {
    if (wanted === '' || wanted === name) yield finding(name, 'could not be recovered');
  }
  for (const { name, damage } of account.streams.values()) {
    const [first] = damage;
    if (first === undefined || (wanted !== '' && wanted !== name)) continue;
    yield finding(name, `is damaged: ${first.what} in ${first.file}`);
  }
}
