/** HTTP requests of the server itself as a parameter: for account JWTs, the keys of OIDC providers, and S3. */
export interface HttpLimits {
  /** For everything: connection, redirections, headers and body. */
  readonly timeoutMs: number;
  /** A longer body is an error. */
  readonly bytesMax: number;
}

export interface HttpRequestOptions {
  /** Sent again after a redirection, so a secret among them needs `sameOrigin`. */
  readonly headers?: Readonly<Record<string, string>>;
  /** A redirection to another scheme, host or port is an error. */
  readonly sameOrigin?: boolean;
  /** The request follows HTTPS_PROXY, HTTP_PROXY and NO_PROXY. The URL resolver of nats-server does not. */
  readonly usesProxy?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  /** As sent, e.g. `404 Not Found`. */
  readonly statusText: string;
  readonly body: Buffer;
}

export interface HttpClient {
  /**
   * GET of an http or https URL; redirections are followed. Rejects when there is no complete
   * answer; the error names no password of the URL.
   */
  get(url: string, limits: HttpLimits, options?: HttpRequestOptions): Promise<HttpResponse>;
  /** Closes connections that are kept for later; those in use when they end. */
  close(): void;
}

/** A request is sent again if its kept connection turns out to be closed, so use POST only for what may be repeated. */
export type HttpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface HttpRequest {
  readonly method: HttpMethod;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** It must not change until the request has ended, and is not read afterwards. */
  readonly body?: Buffer | undefined;
  /** Sends `Expect: 100-continue`, and the body only when the server agrees, or has said nothing for a second. */
  readonly asksFirst?: boolean;
  /** Aborting it ends the request at once. */
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponseWithHeaders extends HttpResponse {
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
}

/** The side of the client for requests with a method, a body and response headers. */
export interface HttpSender {
  /** Sends one request, and follows no redirection. Rejects with an `HttpFailure` when there is no complete response. */
  send(request: HttpRequest, limits: HttpLimits): Promise<HttpResponseWithHeaders>;
}

export type HttpFailureKind =
  /** No connection was made, so nothing was sent. */
  | 'unreachable'
  /** The TLS handshake failed, or the certificate is not trusted. Nothing was sent. */
  | 'tls'
  | 'timeout'
  /** The connection ended early, or the response is not HTTP. */
  | 'broken'
  /** The body is longer than `bytesMax`. */
  | 'too_long'
  | 'cancelled';

interface FailureDetails {
  readonly code?: string | undefined;
  readonly status?: number | undefined;
  readonly cause?: unknown;
}

/** A request without a complete response. It contains no header or body of either side. */
export class HttpFailure extends Error {
  readonly kind: HttpFailureKind;
  /** Node's name for the reason, such as `ECONNREFUSED`, or empty. */
  readonly code: string;
  /** The status of a response that is too long, otherwise 0. */
  readonly status: number;

  constructor(kind: HttpFailureKind, message: string, details: FailureDetails = {}) {
    super(message, { cause: details.cause });
    this.name = 'HttpFailure';
    this.kind = kind;
    this.code = details.code ?? '';
    this.status = details.status ?? 0;
  }
}
