/**
 * One request of STS, `AssumeRoleWithWebIdentity`. It is not signed: the token is the login. It travels in the body, because URLs are
 * logged. An error has only the status and the code of a response, whose text may repeat the token.
 */
import { errorText } from '../base/error-text.ts';
import type { Clock } from '../platform/clock.ts';
import type { Disk } from '../platform/disk.ts';
import {
  HttpFailure,
  type HttpResponseWithHeaders,
  type HttpSender,
} from '../platform/http-client.ts';
import { BucketError, type BucketErrorDetails } from './bucket-error.ts';
import type { Credentials } from './credentials.ts';
import {
  codeForm,
  errorBytesMax,
  errorOfFailure,
  ifHarmless,
  isTransientStatus,
} from './s3-errors.ts';
import { tokenError, type WebIdentity } from './s3-settings.ts';
import { childrenOf, rootOf, textOf, type XmlElement } from './xml.ts';

export interface StsHost {
  readonly http: HttpSender;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly disk: Pick<Disk, 'readFile'>;
}

export interface Session {
  readonly credentials: Credentials;
  /** By our clock. */
  readonly expiresMs: number;
}

/** The code of the error for a token file that cannot be used. */
export const badTokenFile = 'BadTokenFile';

const limits = { timeoutMs: 5000, bytesMax: errorBytesMax };
/** STS may refuse a new token until it has fetched the key of its issuer. */
const transientCodes = new Set(['IDPCommunicationError', 'InvalidIdentityToken', 'Throttling']);
/** These values go into headers. */
const valueForm = /^[!-~]+$/;

const failure = (why: string, details: BucketErrorDetails = {}): BucketError =>
  new BucketError('no_credentials', `web_identity gives no credentials: ${why}`, details);

/** Rejects with a `BucketError` of the kind `no_credentials`. */
export async function assumeRole(identity: WebIdentity, host: StsHost): Promise<Session> {
  const token = await readToken(identity, host);
  const form = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: identity.roleArn,
    RoleSessionName: 'tnatsd',
    WebIdentityToken: token,
  });
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const body = Buffer.from(form.toString());
  const response = await host.http
    .send({ method: 'POST', url: identity.stsUrl, headers, body }, limits)
    .catch((error: unknown) => {
      if (!(error instanceof HttpFailure)) throw error;
      const { message, isTransient } = errorOfFailure(error);
      throw failure(`the request to STS failed: ${message}`, { isTransient });
    });
  if (response.status !== 200) throw refusalOf(response, token);
  return sessionOf(response, host.clock.nowMs());
}

/** The file is read each time, because its owner replaces the token before that expires. */
async function readToken({ tokenFile }: WebIdentity, { disk }: StsHost): Promise<string> {
  const details = { code: badTokenFile };
  const bytes = await disk.readFile(tokenFile).catch((error: unknown) => {
    const why = (error as NodeJS.ErrnoException).code ?? errorText(error);
    throw failure(`token_file cannot be read: ${why}`, details);
  });
  const token = bytes.toString().trim();
  const error = tokenError(token);
  if (error !== undefined) throw failure(`token_file ${error}`, details);
  return token;
}

function elementAt(root: XmlElement | undefined, ...path: string[]): XmlElement | undefined {
  return path.reduce((parent, name) => parent && childrenOf(parent, name)[0], root);
}

function refusalOf({ status, body }: HttpResponseWithHeaders, token: string): BucketError {
  const root = rootOf(body);
  const error = root?.name === 'Error' ? root : elementAt(root, 'Error');
  const code = ifHarmless(error && textOf(error, 'Code'), codeForm, [token]);
  const isTransient = isTransientStatus(status) || transientCodes.has(code ?? '');
  // The error has no status, because callers would take it for one of S3.
  return failure(`STS responded with status ${status}${code ? ` ${code}` : ''}`, {
    code,
    isTransient,
  });
}

function sessionOf({ headers, body }: HttpResponseWithHeaders, nowMs: number): Session {
  const found = elementAt(rootOf(body), 'AssumeRoleWithWebIdentityResult', 'Credentials');
  const field = (name: string): string => (found && textOf(found, name)?.trim()) ?? '';
  const credentials = {
    accessKey: field('AccessKeyId'),
    secretKey: field('SecretAccessKey'),
    sessionToken: field('SessionToken'),
  };
  // The expiry is by the clock of the service.
  const lifeMs = Date.parse(field('Expiration')) - (Date.parse(headers.date ?? '') || nowMs);
  if (!Object.values(credentials).every((value) => valueForm.test(value)) || !(lifeMs > 0))
    throw failure('the response of STS has no valid credentials', { isTransient: true });
  return { credentials, expiresMs: nowMs + lifeMs };
}
