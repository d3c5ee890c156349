/** Runs the `nats` CLI, which holds the logins as contexts and defines the format of a backup. */
import { execFile } from 'node:child_process';
import { type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';

const outputBytesMax = 256 << 20;
/** These would replace the address or the login of every context. */
const overriding = /^NATS_(URL|USER|PASSWORD|TOKEN|CREDS|NKEY|JWT|SEED|CONTEXT)$/;
const requestTimeout = '30s';

/** Resolves with the standard output. Rejects with the CLI's own error. */
export function runNats(args: readonly string[]): Promise<string> {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !overriding.test(name)),
  );
  return new Promise((resolve, reject) => {
    execFile('nats', args, { env, maxBuffer: outputBytesMax }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === 'ENOENT')
        reject(new Error('the nats CLI is not in the PATH: install version 0.5.0 or later'));
      else reject(new Error(lastLine(stderr) || lastLine(stdout) || error.message));
    }).stdin?.end();
  });
}

function lastLine(output: string): string {
  const lines = output.trim().split('\n');
  const line = lines.find((one) => one.includes('error: ')) ?? lines.at(-1) ?? '';
  return line.replace(/^(nats: )?error: /, '');
}

/** A context of the CLI, and the account that it logs in to. */
export class Login {
  readonly context: string;
  readonly account: string;

  private constructor(context: string, account: string) {
    this.context = context;
    this.account = account;
  }

  static async open(context: string): Promise<Login> {
    const args = ['request', '--raw', '$SYS.REQ.USER.INFO', '{}'];
    const info = parseObject(await new Login(context, '').run(args));
    const account = textOf(objectOf(info?.data).account);
    if (account !== '') return new Login(context, account);
    throw new Error(
      'the server did not name the account: the user must be allowed to publish to $SYS.REQ.USER.INFO',
    );
  }

  run(args: readonly string[], timeout = requestTimeout): Promise<string> {
    return runNats([`--context=${this.context}`, `--timeout=${timeout}`, ...args]);
  }

  /** The responses of all servers that arrive within five seconds. The CLI always waits that long. Other lines become empty objects. */
  async requestAll(subject: string, body: Json): Promise<Json[]> {
    const args = ['request', '--raw', '--replies=0', subject, JSON.stringify(body)];
    return (await this.run(args, '5s')).split('\n').map((line) => parseObject(line) ?? {});
  }

  /** With buckets, object stores, and streams that are offline. */
  async streamNames(): Promise<string[]> {
    const output = await this.run(['stream', 'ls', '--names']);
    return output.split('\n').filter((line) => line !== '');
  }
}
