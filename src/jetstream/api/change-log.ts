/** The log's lines about who has deleted, purged or changed a stream or a durable consumer. */
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { ClientInfo } from '../../connection/client-info.ts';
import { ApiError } from '../errors/api-error.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { Catalog } from './catalog.ts';

const streamVerbs = new Map([
  ['stream_update_response', 'updated'],
  ['stream_delete_response', 'deleted'],
  ['stream_purge_response', 'purged'],
]);

const consumerVerbs = new Map([
  ['consumer_create_response', 'updated'],
  ['consumer_delete_response', 'deleted'],
  ['consumer_pause_response', 'paused or resumed'],
]);

/** The line to log if the request succeeds. Call it before the request is handled. */
export function changeLineOf(
  { type }: ApiHandler,
  call: ApiCall,
  catalog: Catalog,
): string | undefined {
  const verb = streamVerbs.get(type) ?? consumerVerbs.get(type);
  if (verb === undefined) return undefined;
  const [stream = '', consumer = ''] = call.tokens.slice(call.token(1) === 'DURABLE' ? 3 : 2);
  const isStream = streamVerbs.has(type);
  // Every watcher and ordered reader creates and deletes a consumer.
  if (!isStream && !isDurable(call, catalog, stream, consumer)) return undefined;
  const { client, from, account } = call.request;
  const who: ClientInfo | undefined = client ?? (from && call.js.host.clientInfo(from, account));
  // The server's own requests, as for the sessions of MQTT, have no connection.
  if (who === undefined || (who.host ?? who.id ?? who.rtt) === undefined) return undefined;
  const name = `${call.account.name} > ${stream}${isStream ? '' : ` > ${consumer}`}`;
  return `JetStream ${isStream ? 'stream' : 'consumer'} '${name}' is ${verb} by ${requesterText(who)}`;
}

function isDurable(call: ApiCall, catalog: Catalog, stream: string, name: string): boolean {
  try {
    return name !== '' && catalog.consumerConfig(call, stream, name).durable_name !== undefined;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

function requesterText({ user, name_tag, acc, host, name, server }: ClientInfo): string {
  const shown = name_tag ?? (user && utf8FromLatin1(user));
  const facts = Object.entries({ account: acc, host, client: name, server }).flatMap(
    ([key, value]) => (value ? `${key} ${goQuote(value.slice(0, 200))}` : []),
  );
  return `${shown ? `the user ${goQuote(shown)}` : 'a client without a user name'} (${facts.join(', ')})`;
}
