/**
 * One API request as its handler sees it. A handler returns the members of its answer behind `type`, or throws
 * ApiError; undefined: nobody is answered. Errors that nats-server does not count as such are returned as `error`.
 */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import { GoDecodeError } from '../../base/go-json-decode.ts';
import { decodeRequest, type GoShape, type GoStructValue } from '../../base/go-struct-decode.ts';
import { headerValue } from '../../deliver/message-header.ts';
import type { Requester } from '../context/requester.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiRequest } from '../local/api-listener.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { Stream } from '../local/stream.ts';
import { settledSoon } from '../stream/settled-soon.ts';

export type ApiResponse = Record<string, unknown>;
export type Handled = ApiResponse | undefined | Promise<ApiResponse | undefined>;

export class ApiCall {
  readonly js: JetStream;
  private readonly asking: JsAccount | undefined;
  private decoded: { readonly shape: GoShape; readonly value: GoStructValue } | undefined;
  readonly request: ApiRequest;
  /** Tokens of the subject behind `$JS.API`, as text. */
  readonly tokens: readonly string[];
  /** Replaces the handler's type. */
  type: string | undefined;
  /** Headers of the answer; a complete block. */
  responseHeader: Buffer | undefined;
  /** nats-server neither counts the answer nor tells of it. */
  unseen = false;
  /** Runs once the answer is sent. */
  afterwards: (() => void) | undefined;

  constructor(js: JetStream, account: JsAccount | undefined, request: ApiRequest) {
    this.js = js;
    this.asking = account;
    this.request = request;
    this.tokens = utf8FromLatin1(request.subject).split('.').slice(2);
  }

  /** Throws JSNotEnabledForAccount. */
  get account(): JsAccount {
    if (this.asking === undefined) throw apiError('JSNotEnabledForAccount');
    return this.asking;
  }

  /** For whoever answers instead of this server. */
  get requester(): Requester {
    const { account, client = { acc: account.name }, subject, reply } = this.request;
    return { client, subject: utf8FromLatin1(subject), reply: utf8FromLatin1(reply) };
  }

  /** The token behind the words of the pattern: `token(2)` of STREAM.INFO.X is X. */
  token(at: number): string {
    return this.tokens[at] ?? '';
  }

  header(name: string): string | undefined {
    const { header } = this.request;
    return header && headerValue(header, name);
  }

  /** nats-server's isEmptyRequest: nothing, or an empty object. */
  get isEmpty(): boolean {
    const { payload } = this.request;
    return (
      payload.length === 0 || /^[ \t\n\r]*\{[ \t\n\r]*\}[ \t\n\r]*$/.test(payload.latin1Slice())
    );
  }

  /** The payload begins like an object or a list; what is something else counts as nothing asked. */
  get hasObject(): boolean {
    return /^[ \t\n\r]*[{[]/.test(this.request.payload.latin1Slice());
  }

  /** Decodes the payload as the configuration says, once. Throws JSInvalidJSON with Go's text. */
  decode(shape: GoShape): GoStructValue {
    if (this.decoded?.shape !== shape) this.decoded = { shape, value: this.decodeAnew(shape) };
    return this.decoded.value;
  }

  private decodeAnew(shape: GoShape): GoStructValue {
    const { payload } = this.request;
    try {
      return decodeRequest(payload, shape, this.js.host.options.jetstream.strict);
    } catch (error) {
      if (!(error instanceof GoDecodeError)) throw error;
      throw apiError('JSInvalidJSON', error.message);
    }
  }

  /** Throws JSStreamNotFound. */
  stream(name: string): Stream {
    const { account } = this;
    const stream = account.streams.get(name);
    const offline = account.offline.get(name);
    if (offline !== undefined) throw apiError('JSStreamOfflineReason', offline);
    if (stream === undefined || stream.closed) throw apiError('JSStreamNotFound');
    return stream;
  }

  /** The same, caught up with all that it was sent. */
  async caughtUpStream(name: string): Promise<Stream> {
    const stream = this.stream(name);
    if (stream.store.stagedCount === 0) return stream;
    await settledSoon(stream);
    return this.stream(name);
  }
}

/** Who asks, as advisories name it. */
export function advisedClient(
  { host }: JetStream,
  { client, from, account, reply }: ApiRequest,
): object | undefined {
  if (client !== undefined) return { ...client, jwt: undefined, alts: undefined };
  const info = host.clientInfo(from, account);
  return from === undefined && reply.startsWith('$MQTT.') ? { ...info, kind: 'Account' } : info;
}
