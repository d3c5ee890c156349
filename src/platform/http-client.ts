/** HTTP requests of the server itself as a parameter: account JWTs and the keys of OIDC providers come from URLs. */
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
