/** `tnatsd repair`: accepts the loss of a damaged stream, or chooses the replica with which it goes on. */
import { jobOnStream } from '../client/named-stream.ts';
import { parseCommandLine } from '../command-line.ts';
import { type Job, runJob } from '../terminal.ts';
import { repairStream } from './repair-stream.ts';

const usageOf = (program: string): string => `Usage: ${program} repair [options] <stream>

Shows the state of each replica of a stream, and waits for repairs that are under way. If the servers
cannot repair the stream by themselves, one of these flags decides. Without them nothing is changed.
    --accept-loss        Go on with the messages that are left, on the most complete replica
    --use <server>       Go on with the replica on this server

The other replicas are then rebuilt, and their old files go to quarantine. The servers keep running.
Repeat the command if it is interrupted.
    --context <context>  A context of the nats CLI, a context file or a URL, for the account of the
                         stream (default: the selected context)
    --timeout <time>     How long to wait for each response of a server (default: 30s)

Exit code: 0 the stream is sound, 1 it is not, 2 the command is wrong.
`;

export function repairCommand(args: readonly string[], program: string): Promise<number> {
  return runJob(args, program, usageOf(program), jobOf);
}

function jobOf(args: readonly string[]): Job {
  const known = { switches: ['accept-loss'], valued: ['use', 'context', 'timeout'] };
  const line = parseCommandLine(args, known);
  const decision = { acceptsLoss: line.flags.has('accept-loss'), server: line.flags.get('use') };
  return jobOnStream(line, (named) => repairStream(named, decision));
}
