/** `tnatsd oidc check`: runs the checks of a login on a token, and prints each of them. It needs no running server. */
import { readFile } from 'node:fs/promises';
import { text as readAll } from 'node:stream/consumers';
import { explainToken, type Verdict } from '../auth/oidc/explain-token.ts';
import type { KeyIo } from '../auth/oidc/fetch-keys.ts';
import { errorText } from '../base/error-text.ts';
import { emptyTls } from '../options/default-options.ts';
import type { Options } from '../options/types.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { configPathOf, readOptions } from './check-config.ts';
import { printable } from './doctor-verdict.ts';
import { print } from './print.ts';

const exitCodes: Record<Verdict | 'misused', number> = {
  accepted: 0,
  refused: 1,
  misused: 2,
  unavailable: 3,
};

const usageOf = (program: string): string => `Usage: ${program} oidc check -c <file> < token

    -c, --config <file>    The configuration file with the oidc block

Reads a token from standard input, and prints the checks, the rule and the permissions.
Exit code: 0 accepted, 1 refused, 2 invalid command or configuration, 3 the keys could not be fetched.
`;

const io: KeyIo = {
  readFile: (path) => readFile(path),
  openHttp: async (caFile) =>
    new NodeHttpClient(caFile === '' ? undefined : { ...emptyTls(), caFile }),
};

export async function oidcCommand(args: readonly string[], program: string): Promise<number> {
  if (args.some((arg) => /^--?h(elp)?$/.test(arg))) {
    print(1, usageOf(program));
    return 0;
  }
  const path = configPathOf(args);
  if (path === undefined || process.stdin.isTTY) {
    print(2, usageOf(program));
    return exitCodes.misused;
  }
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
  print(1, lines.map((line) => `${printable(line)}\n`).join(''));
  return exitCodes[verdict];
}
