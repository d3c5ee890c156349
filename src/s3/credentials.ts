/** What requests are signed with. */
export interface Credentials {
  readonly accessKey: string;
  readonly secretKey: string;
  /** Only temporary credentials have one. */
  readonly sessionToken?: string;
}

export interface CredentialSource {
  /** Rejects with a `BucketError`. Aborting `signal` ends the call at once. */
  get(signal: AbortSignal | undefined): Promise<Credentials>;
  /** The service says that these have expired. True: the next call will try to get others. */
  discard(credentials: Credentials): boolean;
}

export function fixedCredentials({ accessKey, secretKey }: Credentials): CredentialSource {
  const credentials = { accessKey, secretKey };
  return { get: () => Promise.resolve(credentials), discard: () => false };
}
