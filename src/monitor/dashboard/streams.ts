/**
 * /ui/streams and /ui/consumers, from a survey. `account`, `stream` and `consumer` choose some; so does `down`, a lost server.
 * `hide_mqtt` leaves out the consumers on the streams of MQTT that have no finding.
 */
import type { MonitorContext } from '../context.ts';
import type { Query } from '../query.ts';
import type { AssetRow, ConsumerRow, StreamRow } from '../survey/rows.ts';
import { consumerKey, isDown, type Survey, streamKey } from '../survey/survey.ts';
import type { Consumers } from './documents.ts';
import { type ListRules, listPage, type Steps } from './list-page.ts';
import { deviceOf } from './receivers.ts';

const placeText = ({ holders, presence, finding }: AssetRow): string =>
  [...holders, presence === 'reported' ? '' : presence, finding ?? ''].join('\n');

const streamRules: ListRules<StreamRow, StreamRow> = {
  keys: {
    name: ({ name }) => name,
    msgs: ({ msgs }) => msgs,
    bytes: ({ bytes }) => bytes,
    rate: ({ rate }) => rate,
    consumers: ({ consumers }) => consumers,
    lag: ({ lag }) => lag,
  },
  textOf: (row) => [row.account, row.name, ...row.subjects, placeText(row)].join('\n'),
  rowOf: (row) => row,
};

const consumerRulesOf = (
  context: MonitorContext,
  hides: (row: ConsumerRow) => boolean,
): ListRules<ConsumerRow, ConsumerRow> => ({
  keys: {
    name: ({ name }) => name,
    stream: ({ stream }) => stream,
    lag: ({ lag }) => lag,
    behind: ({ reportedMs, behindSinceMs }) => reportedMs - (behindSinceMs ?? reportedMs),
    unacked: ({ unacked }) => unacked,
    redelivered: ({ redelivered }) => redelivered,
    rate: ({ rate }) => rate,
  },
  textOf: (row) => [row.account, row.stream, row.name, placeText(row)].join('\n'),
  // Whoever knows an inbox can publish to it.
  rowOf: (row) => ({ ...row, inboxes: [], device: deviceOf(context, row) }),
  hides,
});

export function buildStreams({ streams }: Survey, query: Query) {
  const name = query.text('stream');
  if (name === '') return listPage(chosen(streams.values(), query), streamRules, query);
  const named = streams.get(streamKey(query.text('account'), name));
  return listPage(named === undefined ? [] : [named], streamRules, query);
}

export function buildConsumers(
  context: MonitorContext,
  survey: Survey,
  query: Query,
): Steps<Consumers> {
  const hidesMqtt = query.bool('hide_mqtt');
  let hidden = 0;
  const hides = ({ stream, finding }: ConsumerRow): boolean => {
    const isHidden = hidesMqtt && stream.startsWith('$MQTT_') && finding === undefined;
    if (isHidden) hidden++;
    return isHidden;
  };
  const page = listPage(chosenConsumers(survey, query), consumerRulesOf(context, hides), query);
  return (function* () {
    return { ...(yield* page), hidden };
  })();
}

function chosenConsumers(survey: Survey, query: Query): Iterable<ConsumerRow> {
  const [account, stream] = [query.text('account'), query.text('stream')];
  if (query.text('consumer') !== '') {
    const named = namedConsumer(survey, query);
    return named === undefined ? [] : [named];
  }
  const isWanted = (row: ConsumerRow): boolean =>
    stream === '' || (row.stream === stream && row.account === account);
  return chosen(survey.consumers.values(), query, isWanted);
}

export function namedConsumer({ consumers }: Survey, query: Query): ConsumerRow | undefined {
  const [account, stream] = [query.text('account'), query.text('stream')];
  return consumers.get(consumerKey(account, stream, query.text('consumer')));
}

function* chosen<Row extends AssetRow>(
  rows: Iterable<Row>,
  query: Query,
  isWanted: (row: Row) => boolean = () => true,
): Generator<Row> {
  const down = query.text('down');
  for (const row of rows) {
    if (down !== '' && !(isDown(row) && row.lostHolders.includes(down))) continue;
    if (isWanted(row)) yield row;
  }
}
