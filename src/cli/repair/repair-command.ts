/** `tnatsd repair`: accepts the loss of a damaged stream, or chooses the replica with which it goes on. */
import { jobOnStream, withStoredName } from '../client/named-stream.ts';
import type { CommandLine } from '../command-line.ts';
import { runJob, say } from '../terminal.ts';
import { repairStream } from './repair-stream.ts';

export function repairCommand(line: CommandLine, program: string): Promise<number> {
  const decision = { acceptsLoss: line.flags.has('accept-loss'), server: line.flags.get('use') };
  const job = jobOnStream(line, async (named) => {
    say(named.login.serverText);
    return repairStream(await withStoredName(named), decision);
  });
  return runJob(program, job);
}
