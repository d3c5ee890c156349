/** Finds and reads a context of the `nats` CLI, which is a JSON file with the address of the servers and a login. */
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { type Json, parseObject } from '../../base/foreign-json.ts';

const configFolder = (): string =>
  join(process.env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'nats');

/** The context that the CLI would use without a flag. Rejects if there is none. */
export async function selectedContext(): Promise<string> {
  const name =
    process.env.NATS_CONTEXT ||
    (await readFile(join(configFolder(), 'context.txt'), 'utf8').catch(() => '')).trim();
  if (name !== '') return name;
  throw new Error(
    'no context is selected: pass --context with the name of a context of the nats CLI, a context file, or a URL such as nats://127.0.0.1:4222',
  );
}

/** A URL may contain a password, which must not get into a log. */
export const contextLabel = (context: string): string => context.replace(/\/\/[^,]*@/g, '//');

/** `context` is the name of a context, the path of its file, or the URL of a server. */
export async function readContext(context: string): Promise<Json> {
  if (/^(nats|tls|wss?):\/\//.test(context)) return { url: context };
  const isPath = /[/\\]|\.json$/.test(context);
  const file = isPath ? context : join(configFolder(), 'context', `${context}.json`);
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new Error(
      error.code === 'ENOENT'
        ? `${file} does not exist: check the name, or create that file with "url", "user" and "password" in JSON`
        : `${file} cannot be read: ${errorText(error)}`,
    );
  });
  const settings = parseObject(text);
  if (settings === undefined) throw new Error(`${file} is not a JSON object: correct the file`);
  return settings;
}
