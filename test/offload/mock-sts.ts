/** A token service on loopback. The credentials that it gives out are valid at a `MockS3`. */
import { writeFileSync } from 'node:fs';
import * as http from 'node:http';
import { join } from 'node:path';
import type { WebIdentity } from '../../src/s3/s3-settings.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import {
  listenOnLoopback,
  type Reply,
  readRequest,
  type SeenRequest,
  sendReply,
} from './loopback.ts';
import type { MockS3 } from './mock-s3.ts';

/** Every token and every credential contains this. */
export const secretMark = 'Hush';

/** Like the real service, it may repeat the token in its message. */
export const stsError = (status: number, code: string, message = ''): Reply => ({
  status,
  body: `<ErrorResponse><Error><Code>${code}</Code><Message>${message}</Message></Error></ErrorResponse>`,
});

export class MockSts {
  readonly identity: WebIdentity = { tokenFile: '', roleArn: 'arn:aws:iam::1:role/r', stsUrl: '' };
  readonly requests: SeenRequest[] = [];
  lifeMs = 3_600_000;
  /** Replaces the response. */
  fault: (() => Reply | Promise<Reply>) | undefined;
  token = '';
  private readonly s3: MockS3;
  private tokens = 0;

  private constructor(s3: MockS3) {
    this.s3 = s3;
  }

  static async start(t: Cleanup, s3: MockS3): Promise<MockSts> {
    const sts = new MockSts(s3);
    const serve = async (incoming: http.IncomingMessage, response: http.ServerResponse) => {
      const request = await readRequest(incoming);
      sts.requests.push(request);
      response.setHeader('date', new Date(Date.now() + s3.clockAheadMs).toUTCString());
      sendReply(response, await (sts.fault?.() ?? sts.replyTo(request)));
    };
    const server = http.createServer((request, response) => {
      serve(request, response).catch(() => response.destroy());
    });
    sts.identity.stsUrl = `http://127.0.0.1:${await listenOnLoopback(t, server)}`;
    sts.identity.tokenFile = join(temporaryFolder(t), 'token');
    sts.rotateToken();
    return sts;
  }

  /** From now on only the new token is accepted. */
  rotateToken(): void {
    this.token = `${secretMark}.token+${++this.tokens}`;
    writeFileSync(this.identity.tokenFile, `${this.token}\n`);
  }

  private replyTo({ method, url, headers, body }: SeenRequest): Reply {
    const form = new URLSearchParams(body.toString());
    const isWellFormed =
      `${method} ${url} ${headers['content-type']}` ===
        'POST / application/x-www-form-urlencoded' &&
      `${form.get('Action')} ${form.get('Version')}` === 'AssumeRoleWithWebIdentity 2011-06-15' &&
      /^[\w+=,.@-]{2,64}$/.test(form.get('RoleSessionName') ?? '') &&
      headers.authorization === undefined;
    if (!isWellFormed) return stsError(400, 'ValidationError');
    const token = form.get('WebIdentityToken') ?? '';
    if (token !== this.token) return stsError(400, 'InvalidIdentityToken', token);
    return form.get('RoleArn') === this.identity.roleArn
      ? this.grant()
      : stsError(403, 'AccessDenied');
  }

  private grant(): Reply {
    const { sessions, clockAheadMs } = this.s3;
    const [accessKey, secretKey, token] = ['Id', 'Secret/', 'Session+/='].map(
      (name) => `${secretMark}${name}${sessions.size}`,
    ) as [string, string, string];
    const expiresMs = Date.now() + clockAheadMs + this.lifeMs;
    sessions.set(accessKey, { secretKey, token, expiresMs });
    const body = `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
      <AssumeRoleWithWebIdentityResult><Credentials>
        <SessionToken>${token}</SessionToken><SecretAccessKey>${secretKey}</SecretAccessKey>
        <Expiration>${new Date(expiresMs).toISOString()}</Expiration><AccessKeyId>${accessKey}</AccessKeyId>
      </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;
    return { status: 200, body };
  }
}
