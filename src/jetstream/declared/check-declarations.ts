/**
 * The rules of the API for what is declared, as far as they need no other stream than those. So a wrong definition is found before
 * anything is created, and in a cluster without a leader.
 */
import { globalAccountName } from '../../account/account.ts';
import { goJson } from '../../base/go-json.ts';
import { GoDecodeError } from '../../base/go-json-decode.ts';
import { decodeStrictly, type GoShape, type GoStructValue } from '../../base/go-struct-decode.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { checkStreamConfig } from '../config/check-stream-config.ts';
import { consumerConfigShape, streamConfigShape } from '../config/config-shapes.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { consumerConfigOf, streamConfigOf } from '../config/decode-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { consumerRules } from '../context/account-tiers.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { checkConsumerRequest } from '../local/add-consumer.ts';
import type { JsAccount } from '../local/js-account.ts';
import { type Declaration, inStages, wrongStream } from './declaration.ts';

interface Checked {
  readonly config: StreamConfig;
  readonly consumers: { readonly name: string; readonly config: ConsumerConfig }[];
}

/** Returns those that are wrong, each with its error. */
export function checkDeclarations(
  all: readonly Declaration[],
  accountOf: (name: string) => JsAccount | undefined,
): Map<Declaration, string> {
  const errors = new Map<Declaration, string>();
  const checked = new Map<JsAccount, Map<string, Checked>>();
  for (const one of inStages(all).flat()) {
    const account = accountOf(one.account);
    if (account === undefined || one.error !== undefined) {
      errors.set(one, one.error ?? withoutJetStream(one.account));
      continue;
    }
    // The API's error would not say this, and such a name could not stand in the subject of a request.
    if (/[ \t\r\n\f\0]/.test(one.consumer ?? one.stream)) {
      errors.set(one, 'a name cannot contain spaces, line breaks or NUL bytes');
      continue;
    }
    const streams = checked.getOrInsertComputed(account, () => new Map<string, Checked>());
    try {
      if (one.consumer === undefined) checkStream(account, one, streams);
      else if (streams.has(one.stream)) checkConsumer(account, one, streams);
      else errors.set(one, wrongStream);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof GoDecodeError)) throw error;
      errors.set(one, error.message);
    }
  }
  return errors;
}

function withoutJetStream(account: string): string {
  return account === globalAccountName
    ? 'the global account has no JetStream when other accounts are configured; move the declaration to the jetstream block of one of those accounts'
    : 'JetStream is not enabled for its account';
}

function decode({ config }: Declaration, shape: GoShape): GoStructValue {
  return decodeStrictly(Buffer.from(goJson(config), 'utf8'), shape);
}

function checkStream(account: JsAccount, one: Declaration, streams: Map<string, Checked>): void {
  const context = {
    ...account.checkContext(),
    stream: (name: string) => streams.get(name)?.config,
  };
  const config = checkStreamConfig(streamConfigOf(decode(one, streamConfigShape)), context);
  for (const { config: other } of streams.values()) {
    const collides = (subject: string): boolean =>
      (other.subjects ?? []).some((taken) => subjectsCollide(subject, taken));
    if (config.subjects?.some(collides) === true)
      throw apiError('JSStreamCreate', `subjects overlap with those of stream ${other.name}`);
  }
  streams.set(one.stream, { config, consumers: [] });
}

function checkConsumer(account: JsAccount, one: Declaration, streams: Map<string, Checked>): void {
  const stream = streams.get(one.stream)!;
  const given = consumerConfigOf(decode(one, consumerConfigShape));
  const config = checkConsumerRequest(
    { config: given, action: 'create', pedantic: false },
    {
      rules: consumerRules({ account, config: stream.config }, given),
      known: () => undefined,
      neighbours: () => stream.consumers,
      hasInterest: () => false,
      streams: () => [...streams.values()].map((each) => each.config),
    },
  );
  stream.consumers.push({ name: one.consumer!, config });
}
