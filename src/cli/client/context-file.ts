/** Finds and reads a context of the `nats` CLI, which is a JSON file with the address of the servers and a login. */
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { type Json, parseObject } from '../../base/foreign-json.ts';
import { scanGoJsonValue } from '../../base/go-json-problem.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Context {
  readonly settings: Json;
  /** Says where the settings come from. It contains no password. */
  readonly origin: string;
}

/** Each variable replaces one field of any context, as it does for the CLI. */
const fieldsByVariable = {
  NATS_URL: 'url',
  NATS_TOKEN: 'token',
  NATS_USER: 'user',
  NATS_PASSWORD: 'password',
  NATS_CREDS: 'creds',
  NATS_NKEY: 'nkey',
  NATS_JWT: 'user_jwt',
  NATS_SEED: 'user_seed',
  NATS_CA: 'ca',
  NATS_CERT: 'cert',
  NATS_KEY: 'key',
  NATS_SOCKS_PROXY: 'socks_proxy',
};

/** A URL may contain a password, which must not get into a log. */
export const contextLabel = (context: string): string => context.replace(/\/\/[^,]*@/g, '//');

const isUrl = (context: string): boolean => /^(nats|tls|wss?):\/\//.test(context);
const configFolder = (env: Environment): string =>
  join(env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'nats');

/**
 * `given` is the name of a context, the path of its file, or the URL of a server. If it is empty, the selected context is used, if
 * there is one. A given URL is the CLI's `--server`, so it goes before NATS_URL.
 */
export async function resolveContext(given: string, env: Environment): Promise<Context> {
  const name = given || (await selectedContext(env));
  const settings = await readContext(name, env);
  const used: string[] = [];
  for (const [variable, field] of Object.entries(fieldsByVariable)) {
    if (!env[variable] || (field === 'url' && isUrl(given))) continue;
    // The CLI takes a user without a password for a token.
    settings[field === 'user' && !env.NATS_PASSWORD ? 'token' : field] = env[variable];
    used.push(variable);
  }
  const origins = name === '' ? used : [`context "${contextLabel(name)}"`, ...used];
  return { settings, origin: origins.join(' and ') || 'the default address' };
}

async function selectedContext(env: Environment): Promise<string> {
  if (env.NATS_CONTEXT) return env.NATS_CONTEXT;
  const file = join(configFolder(env), 'context.txt');
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw new Error(`${file} cannot be read, so pass a context: ${errorText(error)}`);
  });
  return text.trim();
}

async function readContext(context: string, env: Environment): Promise<Json> {
  if (context === '') return {};
  if (isUrl(context)) return { url: context };
  const isPath = /[/\\]|\.json$/.test(context);
  const file = isPath ? context : join(configFolder(env), 'context', `${context}.json`);
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new Error(
      error.code === 'ENOENT'
        ? `${file} does not exist: check the name, or create that file with "url", "user" and "password" in JSON`
        : `${file} cannot be read: ${errorText(error)}`,
    );
  });
  const settings = parseObject(text);
  if (settings === undefined) throw errorAt(file, text, ...syntaxErrorIn(text));
  // A "url" of another type would count as missing, and the command would go to the default address.
  for (const field of Object.values(fieldsByVariable)) {
    if (typeof (settings[field] ?? '') !== 'string')
      throw errorAt(file, text, text.search(`"${field}"\\s*:`), `"${field}" takes a string`);
  }
  return settings;
}

/** The errors of `JSON.parse` may have no position, and they quote the text, which may be a password. */
function syntaxErrorIn(text: string): [offset: number, problem: string] {
  const found = scanGoJsonValue(text, 0);
  if (typeof found === 'object') {
    return text[found.start] === '{'
      ? [found.end, 'there is more text after the JSON object']
      : [found.start, 'a context must be a JSON object'];
  }
  const [, problem, offset] = /^(.*) at offset (\d+)$/s.exec(found ?? '') ?? [];
  if (problem !== undefined) return [Number(offset) - 1, problem];
  return [text.trimEnd().length, 'the JSON ends too early'];
}

function errorAt(file: string, text: string, offset: number, problem: string): Error {
  const lines = text.slice(0, Math.max(0, offset)).split('\n');
  return new Error(
    `${file}:${lines.length}:${lines.at(-1)!.length + 1}: ${problem}: correct the file`,
  );
}
