/** `jetstream { offload }`: the S3 bucket for old messages. The rules for the values are in s3/s3-settings.ts. */
import { type ConfNode, isConfMap } from '../../conf/node.ts';
import {
  emptyS3Settings,
  type S3Settings,
  type SettingError,
  s3SettingsError,
} from '../../s3/s3-settings.ts';
import { emptyTls } from '../default-options.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { tlsFilesProblem } from '../read/tls-files.ts';
import type { Options } from '../types.ts';
import { asChildren, type OptionRow, readBlock } from './option-row.ts';
import { boolRow, type Facts, factsOf, stringRow } from './row-makers.ts';

type Row = OptionRow<S3Settings>;
type TextField = Exclude<keyof S3Settings, 'pathStyle' | 'insecure'>;

function textRow(key: string, field: TextField, facts: Facts): Row {
  return stringRow([key], facts, (settings, value) => {
    settings[field] = value;
  });
}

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
  textRow('access_key', 'accessKey', { doc: 'Id of the access key. Required.', secret: true }),
  textRow('secret_key', 'secretKey', { doc: 'Secret of the access key. Required.', secret: true }),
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
      doc: 'Allow an `http` endpoint that is not on loopback. Certificates of `https` endpoints are always verified.',
      byDefault: 'false',
    },
    (settings, value) => {
      settings.insecure = value;
    },
  ),
  textRow('ca_file', 'caFile', {
    doc: 'CA certificates (PEM) for verifying the service. The default is the CAs of the system.',
  }),
];

function caFileError({ io }: ParseContext, { caFile }: S3Settings): SettingError | undefined {
  const error = tlsFilesProblem(io, { ...emptyTls(), caFile });
  if (error === undefined) return undefined;
  return ['ca_file', `must be a readable file with PEM certificates: ${error}`];
}

/** The value of an option in the block, or the block if the option is missing. */
function placeOf(block: ConfNode, option: string): ConfNode {
  const entries = isConfMap(block.value) ? [...block.value.entries] : [];
  return entries.findLast(([key]) => key.toLowerCase() === option)?.[1] ?? block;
}

function readOffload(context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const settings = emptyS3Settings();
  const errorsBefore = context.errors.length;
  readBlock(context, node, offloadRows, settings, 'Expected a map to define offload, got ');
  // An option that could not be read would also be reported as missing.
  if (context.errors.length > errorsBefore) return;
  const error = s3SettingsError(settings) ?? caFileError(context, settings);
  if (error !== undefined)
    throw new ConfigError(placeOf(node, error[0]), `offload: ${error.join(' ')}`);
  jetstream.offload = settings;
}

export const offloadRow: OptionRow<Options> = {
  keys: ['offload'],
  shape: 'block',
  children: asChildren(offloadRows),
  ...factsOf({
    doc: 'The S3 bucket for [offloading](OFFLOAD.md), which is a preview: no messages move to it yet. A change needs a restart. Only tnatsd has this option.',
    shownBy: 'test/offload/check.test.ts: the check writes, reads, lists and deletes an object',
  }),
  read: readOffload,
};
