/** A context may contain a secret, or refer to a file, a variable, `nsc` or 1Password for it. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { listOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';

const reference = /^(?:(file|env|op|nsc):\/\/|data:[^,]*;base64,)(.*)$/is;
const toolMsMax = 120_000;

/** For a field whose plain value is the secret itself, such as `password`. */
export async function secretText(value: string): Promise<string> {
  if (!reference.test(value)) return value;
  return (await secretFile(value)).toString().replace(/[\r\n]+$/, '');
}

/** For a field whose plain value is a path, such as `creds`. */
export async function secretFile(value: string): Promise<Buffer> {
  const [, scheme = 'data', rest = ''] = reference.exec(value) ?? ['', 'file', value];
  switch (scheme.toLowerCase()) {
    case 'data':
      return Buffer.from(rest, 'base64');
    case 'env':
      if (!process.env[rest]) throw new Error(`the environment variable ${rest} is not set`);
      return Buffer.from(process.env[rest]);
    case 'op':
      return Buffer.from(await outputOf('op', ['read', `op://${rest}`]));
    case 'nsc':
      return readFile((await nscProfile(rest)).creds);
    default:
      return readFile(expandPath(rest));
  }
}

/** Asks `nsc` for the credentials file of a user, and for the servers of its operator. */
export async function nscProfile(user: string): Promise<{ creds: string; url: string }> {
  const address = `nsc://${user.replace(/^nsc:\/\//i, '')}`;
  const profile = parseObject(await outputOf('nsc', ['generate', 'profile', address]));
  const url = listOf(objectOf(profile?.operator).service).map(textOf).join(',');
  return { creds: textOf(profile?.user_creds), url };
}

function expandPath(path: string): string {
  return path
    .replace(/\$\{\w+\}|\$\w+/g, (variable) => process.env[variable.replace(/\W/g, '')] ?? '')
    .replace(/^~/, () => homedir());
}

function outputOf(tool: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(tool, args, { timeout: toolMsMax }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === 'ENOENT') reject(new Error(`it needs "${tool}" in the PATH`));
      else reject(new Error(`"${tool}" has failed: ${stderr.trim()}`));
    });
  });
}
