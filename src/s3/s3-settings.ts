/** Where a bucket is and how to log in. The errors name the options of the `offload` block, and never show a value. */

/** A token that STS exchanges for the temporary credentials of a role. */
export interface WebIdentity {
  tokenFile: string;
  roleArn: string;
  stsUrl: string;
}

export interface S3Settings {
  /** The scheme, host and port of the service. */
  endpoint: string;
  region: string;
  bucket: string;
  /** A path without a slash at either end, or empty. */
  prefix: string;
  accessKey: string;
  secretKey: string;
  /** It takes the place of the two keys, which are empty then. */
  webIdentity?: WebIdentity;
  /** The bucket is named in the path, not in the host name. */
  pathStyle: boolean;
  /** Plain HTTP is also allowed beyond loopback. */
  insecure: boolean;
  caFile: string;
  /** The header `x-amz-server-side-encryption` of each write, and the id of the key that goes with it. */
  serverSideEncryption?: string;
  kmsKeyId?: string;
}

const prefixLengthMax = 512;
/** STS takes no longer one. */
const tokenLengthMax = 20_000;
const loopback = /^(localhost|127(\.\d+){3}|\[::1\])$/;
/** No name can be put in front of these. */
const withoutSubdomains = /^(localhost|[\d.]+|\[.*\])$/;

export function emptyS3Settings(): S3Settings {
  return {
    endpoint: '',
    region: 'us-east-1',
    bucket: '',
    prefix: '',
    accessKey: '',
    secretKey: '',
    pathStyle: false,
    insecure: false,
    caFile: '',
  };
}

/** An option that is wrong, and the rest of a sentence that begins with its name. */
export type SettingError = readonly [option: string, text: string];

/** Undefined: the settings can be used. */
export function s3SettingsError(settings: S3Settings): SettingError | undefined {
  const errors = {
    endpoint: endpointError(settings.endpoint),
    region: regionError(settings.region),
    bucket: bucketNameError(settings.bucket),
    prefix: prefixError(settings.prefix),
    ...credentialErrors(settings),
    ...encryptionErrors(settings),
  };
  for (const [option, text] of Object.entries(errors)) if (text) return [option, text];
  return transportError(settings) ?? addressingError(settings);
}

function credentialErrors(settings: S3Settings): Record<string, string | undefined> {
  const { accessKey, secretKey, webIdentity, insecure } = settings;
  if (webIdentity === undefined)
    return { access_key: accessKeyError(accessKey), secret_key: secretKeyError(secretKey) };
  if (accessKey + secretKey !== '')
    return {
      web_identity: 'cannot be used with access_key or secret_key: remove one or the other',
    };
  return {
    'web_identity.token_file':
      webIdentity.tokenFile === ''
        ? `is required: add the path of the token. ${noSearch}`
        : undefined,
    'web_identity.role_arn': roleError(webIdentity.roleArn),
    'web_identity.sts_url': stsUrlError(webIdentity.stsUrl, insecure),
  };
}

function encryptionErrors({
  serverSideEncryption: kind,
  kmsKeyId,
}: S3Settings): Record<string, string | undefined> {
  if (kind !== undefined && !['AES256', 'aws:kms', 'aws:kms:dsse'].includes(kind))
    return { server_side_encryption: 'must be "AES256", "aws:kms" or "aws:kms:dsse"' };
  if (kmsKeyId === undefined) return {};
  if (!kind?.startsWith('aws:kms'))
    return { kms_key_id: 'needs server_side_encryption: "aws:kms"' };
  return /^[!-~]{1,2048}$/.test(kmsKeyId)
    ? {}
    : { kms_key_id: 'must be the id or the ARN of a key' };
}

function roleError(text: string): string | undefined {
  const example = 'such as "arn:aws:iam::123456789012:role/nats"';
  if (text === '') return `is required: add the ARN of the role, ${example}`;
  return /^arn:[!-~]{1,2044}$/.test(text) ? undefined : `must be the ARN of a role, ${example}`;
}

function stsUrlError(text: string, insecure: boolean): string | undefined {
  const example = 'such as "https://sts.eu-central-1.amazonaws.com"';
  if (text === '') return `is required: add the URL of the token service, ${example}`;
  if (!isHttpUrl(text)) return `must be an https or http URL, ${example}`;
  const { username, password, search, hash, protocol, hostname } = new URL(text);
  if (username + password + search + hash !== '')
    return 'must not contain a user, a password or a query';
  if (protocol === 'https:' || insecure || loopback.test(hostname)) return undefined;
  return 'uses plain HTTP beyond loopback, so others could read the token and the credentials: use https, or set "insecure: true"';
}

/** Continues a sentence that begins with `token_file`. The token has no white space at its ends. */
export function tokenError(token: string): string | undefined {
  if (token === '') return 'is empty';
  if (token.length <= tokenLengthMax && /^[!-~]+$/.test(token)) return undefined;
  return `must contain only a token, of at most ${tokenLengthMax} characters without spaces`;
}

const isHttpUrl = (text: string): boolean => /^https?:\/\/\S+$/i.test(text) && URL.canParse(text);

function endpointError(text: string): string | undefined {
  const example = 'such as "https://s3.eu-central-1.amazonaws.com"';
  if (text === '') return `is required: add the URL of the S3 service, ${example}`;
  if (!isHttpUrl(text)) return `must be an https or http URL, ${example}`;
  const { username, password, pathname, search, hash } = new URL(text);
  if (username + password !== '')
    return 'must not contain a user or a password: use access_key and secret_key';
  if (pathname + search + hash !== '/')
    return 'must end after the host and port: use bucket and prefix for the rest';
  return undefined;
}

function regionError(text: string): string | undefined {
  if (/^[\w-]{1,64}$/.test(text)) return undefined;
  return 'must be a name of letters, digits and hyphens, such as "eu-central-1"';
}

function bucketNameError(text: string): string | undefined {
  if (text === '') return 'is required: add the name of an existing bucket';
  if (/^[a-z\d][\w.-]{1,253}[a-z\d]$/i.test(text)) return undefined;
  return 'must be only the name of the bucket: at least three letters, digits, dots or hyphens, with a letter or digit at each end';
}

function prefixError(text: string): string | undefined {
  if (text === '') return undefined;
  if (text.length > prefixLengthMax) return `must not be longer than ${prefixLengthMax} characters`;
  if (!/^[\w./=-]+$/.test(text)) return 'may only contain letters, digits and . _ - = /';
  if (isPlainPath(text)) return undefined;
  return 'must be a path such as "nats/prod", without a leading slash, "//", "." or ".."';
}

/** URLs and some services drop or resolve the other kinds of segments, so a request would reach another object. */
export function isPlainPath(path: string): boolean {
  return path.split('/').every((segment) => !/^\.{0,2}$/.test(segment));
}

const noSearch = 'tnatsd does not look for credentials anywhere else';

function accessKeyError(text: string): string | undefined {
  if (text === '')
    return `is required: add the id of an access key, or use web_identity. ${noSearch}`;
  if (/^[!-~]+$/.test(text) && !/[/,]/.test(text)) return undefined;
  return 'must be ASCII without spaces, commas or slashes: check that it is the id of the key, not its secret';
}

function secretKeyError(text: string): string | undefined {
  if (text === '') return `is required: add the secret of the access key. ${noSearch}`;
  return text === text.trim() ? undefined : 'begins or ends with a space or line break: remove it';
}

function transportError({ endpoint, insecure, caFile }: S3Settings): SettingError | undefined {
  const { protocol, hostname } = new URL(endpoint);
  if (protocol === 'https:') return undefined;
  if (caFile !== '') return ['ca_file', 'needs an https endpoint: use one, or remove ca_file'];
  if (insecure || loopback.test(hostname)) return undefined;
  return [
    'endpoint',
    'uses plain HTTP beyond loopback, so others could read and change the data: use https, or set "insecure: true"',
  ];
}

function addressingError({ endpoint, bucket, pathStyle }: S3Settings): SettingError | undefined {
  if (pathStyle) return undefined;
  const { hostname } = new URL(endpoint);
  const advice = 'set "path_style: true"';
  if (withoutSubdomains.test(hostname))
    return ['endpoint', `is an IP address or localhost, which cannot name a bucket: ${advice}`];
  if (/^[a-z\d-]{1,63}$/.test(bucket)) return undefined;
  return [
    'bucket',
    `cannot be part of a host name, which allows 63 lower-case letters, digits and hyphens: ${advice}`,
  ];
}
