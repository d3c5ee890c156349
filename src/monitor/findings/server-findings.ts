/** Findings about a server. */

import { hangsAfterMs } from '../../platform/files/disk-watch.ts';
import type { ServerFacts } from '../survey/facts.ts';
import type { ServerRow } from '../survey/rows.ts';
import { type Finding, finding } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { possibleLoss, streamMissing, streamQuarantined, streamUnknown } from './loss-findings.ts';
import { memoryFindings } from './memory-findings.ts';
import { mqttDropFindings } from './mqtt-findings.ts';
import { counted, digits, namesText, spanText } from './wording.ts';

/** `row` has the streams and consumers that are down with it, if that is known. */
export function serverOffline(server: string, loss: string, row: ServerRow | undefined): Finding {
  const { downStreams = 0, downConsumers = 0 } = row ?? {};
  const down = `. As a result, ${counted(downStreams, 'stream')} and ${counted(downConsumers, 'consumer')} are unavailable`;
  return finding(
    'server_offline',
    { server },
    `The server ${server} is offline: ${loss}${downStreams + downConsumers > 0 ? down : ''}.`,
    'Start the server, or check the network connection to it. If it is permanently lost, remove it from the cluster.',
  );
}

export function reportMissing(server: string, reason: string): Finding {
  return finding(
    'report_missing',
    { server },
    `The streams and consumers on ${server} were not examined: ${reason}.`,
    'Check the load of that server, and that the permissions of its routes and leaf connections allow $SYS.REQ.SERVER.>. Until then, read /findings on its own monitoring port.',
  );
}

export function routeMissing(server: string, addresses: string[]): Finding {
  return finding(
    'route_missing',
    { server },
    `The server ${server} has no route to ${namesText(addresses)}.`,
    'Start the server at that address, or remove the address from routes.',
  );
}

export function* serverFindings(
  server: string,
  facts: ServerFacts,
  lasting: Lasting,
  stalledAfterMs: number,
): Generator<Finding> {
  // Its /healthz fails on purpose then, and says nothing else.
  if (facts.isLameDuck) {
    const cause = `The server ${server} is in lame duck mode, and is closing its client connections.`;
    yield finding('lame_duck', { server }, cause, 'Start the server again after it has shut down.');
  } else if (facts.isStarting) lasting.suspect(facts.startMs);
  else yield* unhealthy(server, facts, lasting);
  if (facts.clockError !== '') {
    const cause = `The clock of ${server} is not trusted: ${facts.clockError.split('. ')[0]}.`;
    const remedy = 'Correct the clock that is wrong, for example with NTP; no restart is needed.';
    yield finding('clock_wrong', { server }, cause, remedy);
  }
  if (facts.hangError !== '') {
    const cause = `The disk of ${server} hangs: a write or sync has not returned for more than ${spanText(hangsAfterMs)}.`;
    const remedy =
      'Check the volume of that server, and keep the other servers running; a restart does not help.';
    yield finding('disk_hangs', { server }, cause, remedy);
  }
  if (facts.reloadFailedMs > 0) yield reloadFailed(server, facts.nowMs - facts.reloadFailedMs);
  for (const loss of facts.suspectedLosses) yield possibleLoss(server, loss);
  for (const { account, stream } of facts.missingStreams)
    yield streamMissing(server, account, stream);
  if (facts.temporaryStore !== '') yield storeTemporary(server, facts.temporaryStore);
  for (const { cause, remedy } of facts.openPorts)
    yield finding(
      'port_open',
      { server },
      `The server ${server} has an open port. ${cause}`,
      remedy,
    );
  yield* memoryFindings(server, facts);
  yield* mqttDropFindings(server, facts);
  for (const { account, stream } of facts.quarantined)
    yield streamQuarantined(server, account, stream);
  for (const { account, stream } of facts.unknownStreams)
    yield streamUnknown(server, account, stream);
  for (const name of facts.lostGateways) {
    const remedy = 'Check the servers of that cluster, and the network to them.';
    const cause = `The server ${server} has no gateway to the cluster ${name}.`;
    yield finding('gateway_missing', { server }, cause, remedy);
  }
  if (facts.uncheckedServers.length > 0) yield sendersUnchecked(server, facts.uncheckedServers);
  yield* lostProviders(server, facts);
  yield* slowConsumers(server, facts, stalledAfterMs);
  const { stall } = facts;
  if (stall !== undefined && facts.nowMs - stall.atMs < stalledAfterMs) {
    const cause = `The server ${server} served no client for ${digits(stall.ms)} ms while ${stall.work}.`;
    const remedy = 'If that happens again, split that work into smaller parts, and report it.';
    yield finding('server_stalls', { server }, cause, remedy);
  }
}

/** A healthy server also fails /healthz for a moment: while it starts or stops, during an election, and while a new stream has no leader. */
function* unhealthy(server: string, facts: ServerFacts, lasting: Lasting): Generator<Finding> {
  const [first] = facts.errors.filter(({ text, mayPass }) => {
    if (text === facts.clockError) return false;
    return !mayPass || lasting.hasSettled(`health ${server} ${text}`);
  });
  if (first === undefined) return;
  const more = facts.errorCount > 1 ? `, and ${digits(facts.errorCount - 1)} more` : '';
  yield finding(
    'server_unhealthy',
    { server },
    `The server ${server} fails its health check: ${first.text}${more}.`,
    'Read the log of the server. /healthz?details=true lists every reason.',
  );
}

function reloadFailed(server: string, agoMs: number): Finding {
  return finding(
    'reload_failed',
    { server },
    `The last reload of ${server} failed ${spanText(agoMs)} ago, so changes of its configuration and certificates are not in force.`,
    'Read the reason in the log of that server, correct it, and reload again. Until then, a restart may fail too.',
  );
}

function storeTemporary(server: string, path: string): Finding {
  return finding(
    'store_temporary',
    { server },
    `The server ${server} keeps its streams in the temporary folder ${path}, so a reboot or a new container can lose them.`,
    'Stop the server, move that folder into a directory on a lasting disk, and start the server with that directory as store_dir.',
  );
}

function sendersUnchecked(server: string, others: string[]): Finding {
  return finding(
    'senders_unchecked',
    { server },
    `The server ${server} removes the sender from stored messages, because clients can forge it on ${namesText(others)}, where sender_header is not set.`,
    'Set sender_header on every server with JetStream, and do not trust the senders of messages that were stored before that.',
  );
}

function* lostProviders(server: string, facts: ServerFacts): Generator<Finding> {
  for (const { issuer, error, hasKeys } of facts.lostProviders) {
    const effect = hasKeys
      ? 'uses the cached keys for up to 24 hours'
      : 'accepts no tokens from that issuer';
    yield finding(
      hasKeys ? 'oidc_unreachable' : 'oidc_no_keys',
      { server },
      `The server ${server} cannot get the keys of the OIDC issuer ${issuer}, and ${effect}: ${error}.`,
      'Check the provider, the network to it, and the oidc block; the server tries again every ten seconds.',
    );
  }
}

function* slowConsumers(server: string, facts: ServerFacts, withinMs: number): Generator<Finding> {
  const recent = facts.slowClients.filter(({ atMs }) => facts.nowMs - atMs < withinMs);
  const names = [...new Set(recent.map(({ name, account }) => `${name} (${account})`))];
  if (names.length === 0) return;
  yield finding(
    'slow_consumers',
    { server },
    `In the last ${spanText(withinMs)}, ${namesText(names)} did not read as fast as ${server} sent.`,
    'Make the client faster, share its work in a queue group, or let it pull from a stream.',
  );
}
