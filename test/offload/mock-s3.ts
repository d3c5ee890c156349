/** A small S3 server with one bucket, one access key, and the sessions that `MockSts` gives out. It verifies signatures with code that shares nothing with the client's. */
import { createHash, createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { credentials } from './client.ts';
import {
  listenOnLoopback,
  type Reply,
  readRequest,
  type SeenRequest,
  s3Error,
  sendReply,
} from './loopback.ts';

export const pem = (name: string): string => join(projectRoot, 'test/fixtures/tls', `${name}.pem`);

const sha256 = (data: Buffer | string): string => createHash('sha256').update(data).digest('hex');
const hmac = (key: Buffer | string, text: string): Buffer =>
  createHmac('sha256', key).update(text).digest();
const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

type Permission = 'ListBucket' | 'PutObject' | 'GetObject' | 'DeleteObject';

export interface MockSession {
  readonly secretKey: string;
  readonly token: string;
  expiresMs: number;
}

export class MockS3 {
  url = '';
  region = 'us-east-1';
  clockAheadMs = 0;
  /** With a domain, the bucket is taken from host names below it. */
  domain: string | undefined;
  readonly denied = new Set<Permission>();
  /** By access key. */
  readonly sessions = new Map<string, MockSession>();
  readonly objects = new Map<string, Buffer>();
  readonly requests: Omit<SeenRequest, 'body'>[] = [];

  /** With the name of a certificate of test/fixtures/tls, it speaks HTTPS. */
  static async start(t: Cleanup, certificate?: string): Promise<MockS3> {
    const mock = new MockS3();
    const serve: http.RequestListener = (request, response) => {
      readRequest(request).then(
        (seen) => {
          response.setHeader('date', new Date(Date.now() + mock.clockAheadMs).toUTCString());
          sendReply(response, mock.replyTo(seen));
        },
        () => response.destroy(),
      );
    };
    const file = (suffix: string): Buffer => readFileSync(pem(`${certificate}${suffix}`));
    const server = certificate
      ? https.createServer({ cert: file(''), key: file('-key') }, serve)
      : http.createServer(serve);
    mock.url = `http${certificate ? 's' : ''}://127.0.0.1:${await listenOnLoopback(t, server)}`;
    return mock;
  }

  replyTo(request: SeenRequest): Reply {
    const { method, url, headers } = request;
    this.requests.push({ method, url, headers });
    const refusal = this.checkLogin(request);
    if (refusal !== undefined) return refusal;
    const [path = '', query] = url.split('?');
    const host = headers.host?.replace(/:\d+$/, '') ?? '';
    const inHost = host.endsWith(`.${this.domain}`) ? `/${host.split('.')[0]}` : '';
    const [, bucket = '', ...segments] = decodeURIComponent(inHost + path).split('/');
    const key = segments.join('/');
    if (bucket === '') return { status: 200, body: '<ListAllMyBucketsResult/>' };
    if (bucket !== 'logs') return s3Error(404, 'NoSuchBucket');
    if (key === '') return this.unless('ListBucket', () => this.list(new URLSearchParams(query)));
    if (method === 'PUT') return this.unless('PutObject', () => this.put(key, request));
    if (method === 'GET') return this.unless('GetObject', () => this.get(key, headers.range));
    return this.unless('DeleteObject', () => {
      this.objects.delete(key);
      return { status: 204 };
    });
  }

  private unless(permission: Permission, reply: () => Reply): Reply {
    return this.denied.has(permission) ? s3Error(403, 'AccessDenied') : reply();
  }

  private checkLogin({ method, url, headers }: SeenRequest): Reply | undefined {
    const form =
      /^AWS4-HMAC-SHA256 Credential=([^/]+)\/(\S+), SignedHeaders=(\S+), Signature=(\w+)$/;
    const [, id, scope = '', names = '', signature] = form.exec(headers.authorization ?? '') ?? [];
    const session = this.sessions.get(id ?? '');
    if (id !== credentials.accessKey && session === undefined)
      return s3Error(403, 'InvalidAccessKeyId', `<AWSAccessKeyId>${id}</AWSAccessKeyId>`);
    const token = names.includes('x-amz-security-token')
      ? headers['x-amz-security-token']
      : undefined;
    if (token !== session?.token)
      return s3Error(400, 'InvalidToken', `<Token-0>${token}</Token-0>`);
    if (session !== undefined && session.expiresMs <= Date.now() + this.clockAheadMs)
      return s3Error(400, 'ExpiredToken', `<Token-0>${token}</Token-0>`);
    if (scope.split('/')[1] !== this.region)
      return s3Error(400, 'AuthorizationHeaderMalformed', `<Region>${this.region}</Region>`);
    const time = String(headers['x-amz-date']);
    const signedMs = Date.parse(time.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
    if (!(Math.abs(Date.now() + this.clockAheadMs - signedMs) < 15 * 60_000))
      return s3Error(403, 'RequestTimeTooSkewed');
    const [path, query = ''] = url.split('?');
    const canonical = [
      method,
      path,
      query.split('&').sort().join('&'),
      ...names.split(';').map((name) => `${name}:${headers[name]}`),
      '',
      names,
      headers['x-amz-content-sha256'],
    ].join('\n');
    const key = scope
      .split('/')
      .reduce<Buffer | string>(hmac, `AWS4${(session ?? credentials).secretKey}`);
    const expected = hmac(key, ['AWS4-HMAC-SHA256', time, scope, sha256(canonical)].join('\n'));
    const isValid = expected.toString('hex') === signature && names.split(';').includes('host');
    return isValid ? undefined : s3Error(403, 'SignatureDoesNotMatch');
  }

  private put(key: string, { headers, body }: SeenRequest): Reply {
    if (headers['content-md5'] !== createHash('md5').update(body).digest('base64'))
      return s3Error(400, 'BadDigest');
    if (headers['x-amz-content-sha256'] !== sha256(body))
      return s3Error(400, 'XAmzContentSHA256Mismatch');
    // Without a socket in between, this is the memory of the sender, who frees it.
    this.objects.set(key, Buffer.from(body));
    return { status: 200 };
  }

  private get(key: string, range: string | undefined): Reply {
    const object = this.objects.get(key);
    if (object === undefined) return s3Error(404, 'NoSuchKey');
    if (range === undefined) return { status: 200, body: object };
    const [first = 0, last = 0] = range.slice('bytes='.length).split('-').map(Number);
    if (first >= object.length) return s3Error(416, 'InvalidRange');
    const body = object.subarray(first, last + 1);
    const span = `bytes ${first}-${first + body.length - 1}/${object.length}`;
    return { status: 206, headers: { 'content-range': span }, body };
  }

  private list(query: URLSearchParams): Reply {
    // As S3Proxy does.
    if (query.has('continuation-token') && query.has('start-after'))
      return s3Error(400, 'InvalidArgument');
    const prefix = query.get('prefix') ?? '';
    const after =
      Buffer.from(query.get('continuation-token') ?? '', 'base64').toString() ||
      (query.get('start-after') ?? '');
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > after);
    const page = keys.sort().slice(0, Number(query.get('max-keys')));
    const isTruncated = page.length < keys.length;
    const token = Buffer.from(page.at(-1) ?? '').toString('base64');
    const parts = [
      `<Prefix>${escaped(prefix)}</Prefix><KeyCount>${page.length}</KeyCount>`,
      `<IsTruncated>${isTruncated}</IsTruncated>`,
      isTruncated ? `<NextContinuationToken>${token}</NextContinuationToken>` : '',
      ...page.map(
        (key) =>
          `<Contents><Key>${escaped(key)}</Key><Size>${this.objects.get(key)?.length}</Size></Contents>`,
      ),
    ];
    return { status: 200, body: `<ListBucketResult>${parts.join('')}</ListBucketResult>` };
  }
}
