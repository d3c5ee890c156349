/** Findings about the spread of the load, and about a server that is being drained. */
import { shellWord } from '../../base/shell-word.ts';
import type { PlannedStep, ServerFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { assetText, counted } from './wording.ts';

export function* balanceFindings(name: string, facts: ServerFacts): Generator<Finding> {
  const { balance, drain } = facts;
  if (drain !== undefined) yield drainFinding(name, drain.streams, drain.error);
  if (balance === undefined) return;
  for (const steps of balance.plans) if (steps.length > 0) yield loadUneven(steps, balance.pause);
  for (const { account, stream, to } of balance.failures)
    yield finding(
      'move_failed',
      { server: to, account, stream },
      `The move of ${assetText({ account, stream })} to ${to} made no progress and was given up.`,
      'Check the log, the disk and the routes of the new server. A stream with one replica may need that server to finish or undo the move.',
    );
  for (const place of balance.saturated)
    yield finding(
      'stream_saturates',
      place,
      `The main thread of ${place.server} is saturated, and ${assetText(place)} causes nearly all of its JetStream load.`,
      'More servers do not help one stream, so split it into several with a subject mapping. Follow "One stream is too much" in BALANCE.md.',
    );
}

function loadUneven(steps: readonly PlannedStep[], pause: string): Finding {
  const { from, percent } = steps[0]!;
  const found = finding(
    'load_uneven',
    { server: from },
    `Server ${from} has ${(percent / 100).toFixed(1)} times the average JetStream load of its cluster.`,
    pause === ''
      ? 'Run the commands of the plan and look again, because a plan is limited to a few moves. Or set balance: auto in the jetstream block.'
      : `Check the cluster before you run the commands of the plan, because ${pause}.`,
  );
  found.commands = steps.map(commandOf);
  return found;
}

function drainFinding(server: string, streams: number, error: string): Finding {
  if (streams === 0) {
    const found = finding(
      'server_drained',
      { server },
      `Server ${server} is drained, and has no streams left.`,
      'Remove it from the cluster, and then stop it.',
    );
    found.commands = [command(['server', 'cluster', 'peer-remove', server], 'the system account')];
    return found;
  }
  return finding(
    'server_draining',
    { server },
    `Server ${server} is being drained, and has ${counted(streams, 'stream')} left${error && `, but ${error}`}.`,
    error === '' ? 'Keep it running until it is empty.' : 'Fix that, and the drain will continue.',
  );
}

function commandOf({ isMove, account, stream, consumer, from, to }: PlannedStep): string {
  if (isMove) {
    const subject = `$JS.API.ACCOUNT.STREAM.MOVE.${account}.${stream}`;
    const body = JSON.stringify({ server: from, tnatsd_to: to });
    return command(['request', subject, body], 'the system account');
  }
  const names = consumer === '' ? [stream] : [stream, consumer];
  const kind = consumer === '' ? 'stream' : 'consumer';
  // A name may begin with a dash.
  const words = [kind, 'cluster', 'step-down', `--preferred=${to}`, '--', ...names];
  return command(words, `account ${shellWord(account)}`);
}

function command(words: readonly string[], account: string): string {
  return `nats ${words.map(shellWord).join(' ')}  # in ${account}`;
}
