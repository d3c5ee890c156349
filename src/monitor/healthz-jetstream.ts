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
  /** A healthy server has this error for a moment too. That also holds for every error of a stream or consumer. */
  readonly mayPass?: boolean;
}

/** What is wrong; without details the first one is enough. */
export function jetStreamFindings(js: JetStream, options: HealthzOptions): Finding[] {
  const { account: name, stream: streamName, consumer: consumerName } = options;
  const account = js.account(name);
  if (account?.account.expired)
    return [failure(503, 'ACCOUNT', `JetStream account '${name}' is expired`, name)];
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
  const names = {
    ACCOUNT: [account],
    STREAM: [account, stream],
    CONSUMER: [account, stream, consumer],
  };
  return failure(404, type, error, ...names[type]);
}

/** `names` are those of the account, the stream and the consumer, as far as the error is about them. */
export function failure(
  code: number,
  type: HealthzError['type'],
  error: string,
  ...names: (string | undefined)[]
): Finding {
  const [account, stream, consumer] = names;
  return { code, error: { type, account, stream, consumer, error } };
}

export function* serverFindings(js: JetStream): Generator<Finding> {
  const error = js.committer.error ?? js.fullError;
  if (error !== undefined) yield serverFinding(`JetStream write error: ${error}`);
}

export const serverFinding = (error: string): Finding => failure(503, 'JETSTREAM', error);

/** Streams on disk that no account serves. */
function* unservedFindings(js: JetStream, name: string, wanted: string): Generator<Finding> {
  for (const { account, stream } of js.unserved) {
    if (name !== '' && name !== account) continue;
    if (stream === undefined) {
      yield failure(
        503,
        'ACCOUNT',
        `JetStream account '${account}' could not be resolved`,
        account,
      );
    } else if (wanted === '' || wanted === stream) {
      const error = `JetStream stream '${account} > ${stream}' could not be recovered`;
      yield failure(503, 'STREAM', error, account, stream);
    }
  }
}

export function* accountFindings(account: JsAccount, wanted: string): Generator<Finding> {
  const finding = (stream: string, what: string): Finding => {
    const error = `JetStream stream '${account.name} > ${stream}' ${what}`;
    return failure(503, 'STREAM', error, account.name, stream);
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
