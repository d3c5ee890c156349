/** Says what a failed request to the bucket means, and what the operator can do. */
import { badTokenFile } from '../../s3/assume-role.ts';
import type { BucketError } from '../../s3/bucket-error.ts';
import { listOfBuckets } from '../../s3/listing.ts';
import { expiredCodes } from '../../s3/s3-errors.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import { bucketUrl } from '../../s3/sign-request.ts';

/** `get missing` reads an object that does not exist. */
export type Operation = 'list' | 'put' | 'get' | 'get missing' | 'delete';

/** S3 refuses requests whose time is further off. */
const clockSkewMsMax = 15 * 60_000;
const regionCodes = new Set([
  'AuthorizationHeaderMalformed',
  'IllegalLocationConstraintException',
  'InvalidRegion',
  'InvalidRegionName',
]);
const unknownKeyCodes = new Set(['InvalidAccessKeyId', 'InvalidSecurity', 'Unauthorized']);
const objectPermissions = { put: 's3:PutObject', get: 's3:GetObject', delete: 's3:DeleteObject' };
/** A service does not say which rule has denied a request. */
const otherDenials = {
  put: ' If it has that, the policy of the bucket may demand an encryption header: set server_side_encryption.',
  get: '',
  delete: ' If it has that, check the bucket for a lock or a retention rule.',
};

export function explainFailure(
  error: BucketError,
  operation: Operation,
  settings: S3Settings,
): string {
  switch (error.kind) {
    case 'no_credentials':
      return explainNoCredentials(error);
    case 'unreachable':
      return explainUnreachable(error, settings);
    case 'tls':
      return explainTls(error, settings);
    case 'timeout':
    case 'cancelled':
      return 'The endpoint did not respond in time. Check its address and port, the firewall, and whether the service is overloaded.';
    case 'broken':
      return 'The connection ended without a complete response. Check whether the endpoint needs https, and any proxy in front of it.';
    case 'missing':
      return 'The service confirmed the write, but does not have the object. Offloading needs a service that shows a write at once.';
    case 'invalid':
    case 'too_large':
      return error.code === listOfBuckets
        ? explainAddressing(settings)
        : 'The endpoint does not behave like S3. Check that it is the port of the S3 API, not of a web console, and that no proxy caches or changes responses.';
    case 'refused':
      if (error.needsKms) return explainKms(settings);
      return isDenied(error, settings)
        ? explainPermission(operation, settings)
        : (explainLogin(error, settings) ?? explainRefusal(error, operation, settings));
  }
}

/** The login is valid, as far as the service tells, but a permission is missing. */
export function isDenied(error: BucketError, settings: S3Settings): boolean {
  return error.code === 'AccessDenied' && explainLogin(error, settings) === undefined;
}

function explainLogin(error: BucketError, settings: S3Settings): string | undefined {
  const { code, status, region, clockAheadMs = 0 } = error;
  if (status >= 500 || status === 404) return undefined;
  if (settings.webIdentity !== undefined && (unknownKeyCodes.has(code) || expiredCodes.has(code)))
    return 'The service does not accept the credentials from STS. Check that sts_url and endpoint belong to the same provider.';
  if (unknownKeyCodes.has(code))
    return 'The service does not know the access key. Check access_key, and that the key is active and belongs to this endpoint.';
  // Some services report a wrong clock as a denial, or as a wrong signature.
  if (
    code === 'RequestTimeTooSkewed' ||
    (status === 403 && Math.abs(clockAheadMs) > clockSkewMsMax)
  )
    return explainClock(clockAheadMs);
  if (code === 'SignatureDoesNotMatch')
    return 'The secret does not belong to the access key. Check secret_key. If it is right, a proxy may be changing the Host header or the path.';
  if (region !== undefined && region !== settings.region && status !== 403)
    return `The bucket is in the region ${region}, not ${settings.region}. Set "region: ${region}", and use the endpoint of that region.`;
  if (regionCodes.has(code))
    return `The service does not accept the region ${settings.region}. Set region to that of the bucket.`;
  return undefined;
}

function explainNoCredentials({ code }: BucketError): string {
  switch (code) {
    case badTokenFile:
      return 'Check that token_file is the path of the token, and that this user may read it.';
    case 'ExpiredToken':
    case 'ExpiredTokenException':
      return 'The token has expired. Its file must be replaced in time, as Kubernetes does for a projected token.';
    case 'InvalidIdentityToken':
    case 'IDPRejectedClaim':
      return 'STS does not accept the token. Check its audience, and that its issuer is registered as an identity provider.';
    case 'IDPCommunicationError':
      return 'STS cannot reach the issuer of the token. Check that its keys are public.';
    case 'AccessDenied':
      return 'The token may not assume the role. Check role_arn, and that the trust policy of the role allows the subject of the token.';
    case '':
      return 'Check that sts_url is the final address of the token service, that it can be reached, and that its certificate is trusted, also by ca_file if that is set.';
    default:
      return `STS refused the request. Look up ${code} in its documentation or its log.`;
  }
}

function explainClock(aheadMs: number): string {
  const minutes = Math.round(Math.abs(aheadMs) / 60_000);
  const direction = aheadMs > 0 ? 'ahead of' : 'behind';
  const difference = minutes < 2 ? 'differs from' : `is ${minutes} minutes ${direction}`;
  return `The clock of this machine ${difference} that of the service. Correct the one that is wrong, for example with NTP.`;
}

function explainKms({ webIdentity }: S3Settings): string {
  return `The bucket encrypts with a KMS key. Check that this key is enabled, and give the ${webIdentity ? 'role' : 'access key'} the permissions kms:GenerateDataKey and kms:Decrypt on it.`;
}

function explainPermission(operation: Operation, settings: S3Settings): string {
  const { bucket, prefix, webIdentity } = settings;
  const lacks = `The ${webIdentity ? 'role' : 'access key'} lacks the permission`;
  const listing = `s3:ListBucket on arn:aws:s3:::${bucket}`;
  if (operation === 'list') return `${lacks} ${listing}. Add it to its policy.`;
  if (operation === 'get missing')
    return `${lacks} ${listing}, so the service does not say that an object is missing. Grant it without a condition.`;
  const objects = `arn:aws:s3:::${bucket}/${prefix === '' ? '' : `${prefix}/`}*`;
  return `${lacks} ${objectPermissions[operation]} on ${objects}. Add it to its policy.${otherDenials[operation]}`;
}

function explainRefusal(error: BucketError, operation: Operation, settings: S3Settings): string {
  const { code, status } = error;
  if (code === 'NoSuchBucket') {
    const orStyle = settings.pathStyle ? '' : ' If it does exist, set "path_style: true".';
    return `The bucket ${settings.bucket} does not exist at this endpoint. Create it, or correct its name.${orStyle}`;
  }
  // The service has taken the name of the bucket for the key of an object.
  if (operation === 'list' && code === 'NoSuchKey') return explainAddressing(settings);
  if (code === 'PermanentRedirect' || code === 'SecondLevelDomainForbidden')
    return `The bucket must be addressed in another way. Use the endpoint of its region${settings.pathStyle ? ', and remove path_style' : ''}.`;
  if (status >= 300 && status < 400)
    return 'The endpoint redirects, and tnatsd follows no redirection. Set endpoint to the final address of the S3 API.';
  if (error.isTransient)
    return 'The service is overloaded or has a fault. Try again later, and look at its log.';
  if (code === '')
    return 'The response is not an error of S3. Check that endpoint is the address of the S3 API, whether it needs https, and any proxy in front of it.';
  return `The service refused the request. Look up ${code} in its documentation or its log.`;
}

function explainAddressing({ pathStyle }: S3Settings): string {
  return pathStyle
    ? 'The addressing style is wrong: the service takes the bucket from the host name. Remove the bucket from endpoint, or remove path_style.'
    : 'The addressing style is wrong: the service does not take the bucket from the host name. Set "path_style: true".';
}

function explainUnreachable({ code }: BucketError, settings: S3Settings): string {
  const { hostname, host } = new URL(bucketUrl(settings));
  if (code !== 'ENOTFOUND' && code !== 'EAI_AGAIN')
    return `The endpoint ${host} cannot be reached. Check its address and port, that the service runs, and the firewall.`;
  return `The name ${hostname} cannot be resolved. Check endpoint and the DNS of this machine.${hostNameAdvice(settings)}`;
}

function explainTls({ code, message }: BucketError, settings: S3Settings): string {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `The certificate is for another host name. Use a name that it lists in endpoint.${hostNameAdvice(settings)}`;
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID')
    return 'The certificate of the endpoint is not valid at this time. Renew it, or correct the clock of this machine.';
  if (message.includes('failed to verify certificate'))
    return 'The certificate of the endpoint is not trusted. Set ca_file to a file with the authority that signed it.';
  return 'The TLS handshake failed. Check the port of endpoint, and whether the service speaks plain http there.';
}

function hostNameAdvice({ pathStyle }: S3Settings): string {
  return pathStyle ? '' : ' If the service has no host names for buckets, set "path_style: true".';
}
