/** Makes the HTTP request for an operation of S3, with a signature of version 4. */
import { createHash } from 'node:crypto';
import aws4 from 'aws4';
import type { HttpMethod, HttpRequest } from '../platform/http-client.ts';
import type { Pieces } from '../platform/work-turns.ts';
import type { Credentials } from './credentials.ts';
import type { S3Settings } from './s3-settings.ts';

/** Both hashes of this much take about a millisecond. */
export const hashPieceBytes = 256 * 1024;

export interface HashedBody {
  readonly bytes: Buffer;
  readonly sha256Hex: string;
  readonly md5Base64: string;
}

export interface S3Request {
  readonly method: HttpMethod;
  /** The full key, with the prefix. Without one, the request is for the bucket. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  /** The value of the `Range` header. */
  readonly range?: string | undefined;
  readonly body?: HashedBody;
}

/** Both hashes are sent, because some services check only one of them. */
export function* hashBody(bytes: Buffer): Pieces<HashedBody> {
  const [sha256, md5] = [createHash('sha256'), createHash('md5')];
  for (let at = 0; at < bytes.length; at += hashPieceBytes) {
    if (at > 0) yield;
    const piece = bytes.subarray(at, at + hashPieceBytes);
    sha256.update(piece);
    md5.update(piece);
  }
  return { bytes, sha256Hex: sha256.digest('hex'), md5Base64: md5.digest('base64') };
}

/** The endpoint, with the bucket in its host name or in its path. */
export function bucketUrl({ endpoint, bucket, pathStyle }: S3Settings): string {
  const { protocol, host } = new URL(endpoint);
  return pathStyle ? `${protocol}//${host}/${bucket}` : `${protocol}//${bucket}.${host}`;
}

export function signRequest(
  settings: S3Settings,
  request: S3Request,
  nowMs: number,
  signal: AbortSignal | undefined,
  { accessKey, secretKey, sessionToken }: Credentials = settings,
): HttpRequest {
  const { method } = request;
  const { href, host, pathname, search } = new URL(bucketUrl(settings) + pathAndQuery(request));
  const headers = { host, ...headersOf(settings, request, nowMs) };
  const signed = aws4.sign(
    { service: 's3', region: settings.region, method, host, path: pathname + search, headers },
    // Without this argument, the library would take credentials from the environment.
    { accessKeyId: accessKey, secretAccessKey: secretKey, ...(sessionToken && { sessionToken }) },
  );
  const signedHeaders = signed.headers as Record<string, string>;
  return { method, url: href, headers: signedHeaders, body: request.body?.bytes, signal };
}

function pathAndQuery({ key, query = {} }: S3Request): string {
  const path = key === undefined ? '' : `/${key.split('/').map(encode).join('/')}`;
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encode(value)}`,
  );
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

/** Encodes as the signature does, so that a service may verify either the raw or the decoded form. */
function encode(text: string): string {
  const escaped = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, escaped);
}

function headersOf(
  { serverSideEncryption, kmsKeyId }: S3Settings,
  { range, body }: S3Request,
  nowMs: number,
): Record<string, string> {
  const headers: Record<string, string> = {
    'x-amz-date': new Date(nowMs).toISOString().replace(/[:-]|\.\d+/g, ''),
  };
  if (range !== undefined) headers.range = range;
  if (body !== undefined) {
    headers['content-type'] = 'application/octet-stream';
    headers['content-md5'] = body.md5Base64;
    headers['x-amz-content-sha256'] = body.sha256Hex;
    if (serverSideEncryption) headers['x-amz-server-side-encryption'] = serverSideEncryption;
    if (kmsKeyId) headers['x-amz-server-side-encryption-aws-kms-key-id'] = kmsKeyId;
  }
  return headers;
}
