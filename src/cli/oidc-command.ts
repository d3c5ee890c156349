/** `tnatsd oidc check`: runs the checks of a login on a token, and prints each of them. It needs no running server. */
import { readFile } from 'node:fs/promises';
import { text as readAll } from 'node:stream/consumers';
import { explainToken, type Verdict } from '../auth/oidc/explain-token.ts';
import type { KeyIo } from '../auth/oidc/fetch-keys.ts';
import { errorText } from '../base/error-text.ts';
import { emptyTls } from '../options/default-options.ts';
import type { Options } from '../options/types.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { readOptions } from './check-config.ts';
import { type CommandLine, configFlag, expectWords, UsageError } from './command-line.ts';
import { printable } from './doctor-verdict.ts';
import { print } from './print.ts';

const exitCodes: Record<Verdict | 'misused', number> = {
  accepted: 0,
  refused: 1,
  misused: 2,
  unavailable: 3,
};

const io: KeyIo = {
  readFile: (path) => readFile(path),
  openHttp: async (caFile) =>
    new NodeHttpClient(caFile === '' ? undefined : { ...emptyTls(), caFile }),
};

export async function oidcCommand(line: CommandLine, program: string): Promise<number> {
  expectWords(line, 0);
  const path = configFlag(line);
  if (process.stdin.isTTY) throw new UsageError('pass the token on standard input');
  let options: Options;
  try {
    options = readOptions(path);
    if (options.oidc.length === 0) throw new Error(`${path} has no oidc block`);
  } catch (error) {
    print(2, `${program}: ${errorText(error).trimEnd()}\n`);
    return exitCodes.misused;
  }
  const sent = await readAll(process.stdin);
  const { lines, verdict } = await explainToken(sent, options, io, Date.now());
  print(1, lines.map((text) => `${printable(text)}\n`).join(''));
  return exitCodes[verdict];
}
