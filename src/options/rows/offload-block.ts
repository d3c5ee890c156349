/** `jetstream { offload }`: the S3 bucket for old messages. The rules for the values are in s3/s3-settings.ts. */
import { type ConfNode, isConfMap } from '../../conf/node.ts';
import {
  emptyS3Settings,
  type S3Settings,
  type SettingError,
  s3SettingsError,
  tokenError,
  type WebIdentity,
} from '../../s3/s3-settings.ts';
import { emptyTls } from '../default-options.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { readDuration, readStrings } from '../read/readers.ts';
import { tlsFilesProblem } from '../read/tls-files.ts';
import type { OffloadOptions, Options } from '../types.ts';
import { asChildren, type OptionRow, readBlock } from './option-row.ts';
import { boolRow, type Facts, factsOf, stringRow } from './row-makers.ts';

type Row = OptionRow<OffloadOptions>;
type TextField = Exclude<keyof S3Settings, 'pathStyle' | 'insecure' | 'webIdentity'> | 'key';

function textRow(key: string, field: TextField, facts: Facts): Row {
  return stringRow([key], facts, (settings, value) => {
    settings[field] = value;
  });
}

function listRow(key: string, field: 'oldKeys' | 'accounts', facts: Facts): Row {
  return {
    keys: [key],
    shape: 'strings',
    ...factsOf(facts),
    read(context, node, settings) {
      settings[field] = readStrings(context, node, key) ?? [];
    },
  };
}

const hourMs = 3_600_000;

function timeRow(
  key: string,
  field: keyof OffloadOptions & `${string}Ms`,
  hoursMax: number,
  facts: Facts,
): Row {
  return {
    keys: [key],
    shape: 'duration',
    ...factsOf(facts),
    read(context, node, settings) {
      const ms = Number(readDuration(context, key, node)) / 1e6;
      if (ms < 1 || ms > hoursMax * hourMs)
        throw new ConfigError(node, `offload: ${key} must be between "1ms" and "${hoursMax}h"`);
      settings[field] = ms;
    },
  };
}

function identityRow(key: string, field: keyof WebIdentity, doc: string): OptionRow<WebIdentity> {
  return stringRow([key], { doc }, (identity, value) => {
    identity[field] = value;
  });
}

const identityRows = [
  identityRow(
    'token_file',
    'tokenFile',
    'File with the token. It is read for each renewal of the credentials. Required.',
  ),
  identityRow('role_arn', 'roleArn', 'ARN of the role. Required.'),
  identityRow('sts_url', 'stsUrl', 'URL of the token service (STS). Required.'),
];

const webIdentityRow: Row = {
  keys: ['web_identity'],
  shape: 'block',
  children: asChildren(identityRows),
  ...factsOf({
    doc: 'Exchanges a token, such as that of a Kubernetes service account, for the temporary credentials of a role.',
    shownBy:
      'test/offload/web-identity.slow.test.ts: a server offloads with the credentials of a role',
  }),
  read(context, node, settings) {
    const identity = { tokenFile: '', roleArn: '', stsUrl: '' };
    readBlock(context, node, identityRows, identity, 'Expected a map to define web_identity, got ');
    settings.webIdentity = identity;
  },
};

const offloadRows: Row[] = [
  textRow('endpoint', 'endpoint', {
    doc: 'URL of the S3 service, without the bucket. Required.',
  }),
  textRow('region', 'region', { doc: 'Region of the bucket.', byDefault: 'us-east-1' }),
  textRow('bucket', 'bucket', { doc: 'Name of an existing bucket. Required.' }),
  stringRow(
    ['prefix'],
    { doc: 'Path in the bucket below which all objects are, such as `nats/prod`.' },
    (settings, value) => {
      settings.prefix = value.replace(/\/$/, '');
    },
  ),
  textRow('access_key', 'accessKey', {
    doc: 'Id of the access key. Required without `web_identity`.',
    secret: true,
  }),
  textRow('secret_key', 'secretKey', {
    doc: 'Secret of the access key. Required without `web_identity`.',
    secret: true,
  }),
  webIdentityRow,
  boolRow(
    ['path_style'],
    { doc: 'Name the bucket in the path of requests, not in the host name.', byDefault: 'false' },
    (settings, value) => {
      settings.pathStyle = value;
    },
  ),
  boolRow(
    ['insecure'],
    {
      doc: 'Allow an `http` endpoint or `sts_url` that is not on loopback. Certificates of `https` endpoints are always verified.',
      byDefault: 'false',
    },
    (settings, value) => {
      settings.insecure = value;
    },
  ),
  textRow('ca_file', 'caFile', {
    doc: 'CA certificates (PEM) for verifying the service and STS. The default is the CAs of the system.',
  }),
  textRow('server_side_encryption', 'serverSideEncryption', {
    doc: 'Asks the service to encrypt each object, for a bucket whose policy demands that: `AES256`, `aws:kms` or `aws:kms:dsse`.',
  }),
  textRow('kms_key_id', 'kmsKeyId', { doc: 'Id or ARN of the KMS key for `aws:kms`.' }),
  textRow('key', 'key', {
    doc: 'Encrypts new objects. Required if the store is encrypted.',
    secret: true,
  }),
  listRow('old_keys', 'oldKeys', {
    doc: 'Former values of `key`, for the objects that they have encrypted.',
    secret: true,
  }),
  listRow('accounts', 'accounts', {
    doc: 'The accounts whose streams may be offloaded. Without it, all may.',
  }),
  timeRow('upload_after', 'uploadAfterMs', 168, {
    doc: 'Messages that do not fill an object are uploaded after this time.',
    byDefault: '1h',
  }),
  timeRow('sweep_interval', 'sweepIntervalMs', 168, {
    doc: 'Time between two searches for objects without messages.',
    byDefault: '1h',
  }),
  timeRow('delete_after', 'deleteAfterMs', 87_600, {
    doc: 'The objects of a deleted stream are deleted after this time.',
    byDefault: '24h',
  }),
];

function caFileError({ io }: ParseContext, { caFile }: S3Settings): SettingError | undefined {
  const error = tlsFilesProblem(io, { ...emptyTls(), caFile });
  if (error === undefined) return undefined;
  return ['ca_file', `must be a readable file with PEM certificates: ${error}`];
}

/** The error does not name the file, in case the token was written in place of its path. */
function tokenFileError(
  { io }: ParseContext,
  { webIdentity }: S3Settings,
): SettingError | undefined {
  if (webIdentity === undefined) return undefined;
  let error: string | undefined;
  try {
    error = tokenError(Buffer.from(io.readFile(webIdentity.tokenFile)).toString().trim());
  } catch (failure) {
    error = `must be a readable file: ${(failure as NodeJS.ErrnoException).code}`;
  }
  return error === undefined ? undefined : ['web_identity.token_file', error];
}

/** The value of an option in the block, or the innermost block around it if it is missing. */
function placeOf(block: ConfNode, path: string): ConfNode {
  return path.split('.').reduce((node, option) => {
    const entries = isConfMap(node.value) ? [...node.value.entries] : [];
    return entries.findLast(([key]) => key.toLowerCase() === option)?.[1] ?? node;
  }, block);
}

function readOffload(context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const settings: OffloadOptions = Object.assign(emptyS3Settings(), {
    key: '',
    oldKeys: [],
    accounts: undefined,
    uploadAfterMs: hourMs,
    sweepIntervalMs: hourMs,
    deleteAfterMs: 24 * hourMs,
  });
  const errorsBefore = context.errors.length;
  readBlock(context, node, offloadRows, settings, 'Expected a map to define offload, got ');
  // An option that could not be read would also be reported as missing.
  if (context.errors.length > errorsBefore) return;
  const error =
    s3SettingsError(settings) ??
    caFileError(context, settings) ??
    tokenFileError(context, settings);
  if (error !== undefined)
    throw new ConfigError(placeOf(node, error[0]), `offload: ${error.join(' ')}`);
  jetstream.offload = settings;
}

/** Call it when the whole `jetstream` block is read. */
export function checkOffloadKey(block: ConfNode, { jetstream }: Options): void {
  if (jetstream.key === '' || jetstream.offload?.key !== '') return;
  throw new ConfigError(
    placeOf(block, 'offload'),
    'offload: key is required, because the store is encrypted: add a key for the objects in the bucket',
  );
}

export const offloadRow: OptionRow<Options> = {
  keys: ['offload'],
  shape: 'block',
  children: asChildren(offloadRows),
  ...factsOf({
    doc: 'The S3 bucket for [offloading](OFFLOAD.md), which is a preview. A reload changes everything but `endpoint`, `bucket` and `prefix`. Only tnatsd has this option.',
    shownBy:
      'test/offload/check.slow.test.ts: the check writes, reads, lists and deletes an object',
  }),
  read: readOffload,
};
