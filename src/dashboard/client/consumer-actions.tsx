/** The buttons that create and change consumers. */
import { count, counted, time } from '../format.ts';
import { Action, type Answer } from '../parts/action.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import type { Submission } from '../parts/submission.ts';
import { type Config, consumerFields, numberOf } from './config-fields.ts';
import { EditConfig, NewConfig } from './config-form.tsx';
import { api, type ConsumerInfo, streamInfo } from './jetstream-api.ts';
import { durationText, parseDuration } from './quantities.ts';
import { StartFields, startOf } from './start-fields.tsx';
import { consumerTarget } from './targets.ts';

type Named = { stream: string; name: string };

export function NewConsumer({ stream }: { stream: string }) {
  function create(name: string, config: Config, submission: Submission) {
    confirmAckWait(config, submission);
    // This policy needs a filter, even for all subjects.
    const needsFilter = config.deliver_policy === 'last_per_subject' && filterOf(config) === '';
    const whole = { ...config, ...(needsFilter && { filter_subject: '>' }), durable_name: name };
    return save({ stream, name }, whole, 'create');
  }
  const title = `New pull consumer of ${stream}`;
  return <NewConfig label="New consumer" title={title} fields={consumerFields} create={create} />;
}

export function ConsumerActions({ stream_name: stream, name, paused }: ConsumerInfo) {
  const named = { stream, name };
  return (
    <>
      {paused ? <Resume {...named} /> : <Pause {...named} />}
      <Reset {...named} />
      <EditConfig
        fields={consumerFields}
        title={`Change the consumer ${name}?`}
        target={consumerTarget(stream, name)}
        save={update}
      />
      <Delete {...named} />
    </>
  );
}

/** With the filter in the subject, as the clients do: permissions may depend on it. */
function save({ stream, name }: Named, config: Config, action: 'create' | 'update') {
  const subject = ['CONSUMER.CREATE', stream, name, config.filter_subject]
    .filter(Boolean)
    .join('.');
  return api(subject, { stream_name: stream, config, action });
}

const filterOf = (config: Config): string =>
  [config.filter_subject, config.filter_subjects].flat().filter(Boolean).join();

const waitingOf = (info: ConsumerInfo): number => info.num_pending + info.num_ack_pending;

/** After this time without a client, the server deletes the consumer. */
const idleLimitOf = (config: Config): number =>
  numberOf(config.inactive_threshold) || Number.POSITIVE_INFINITY;

async function update(next: Config, answer: Answer<ConsumerInfo>): Promise<void> {
  const { stream_name: stream, name, config } = answer.current;
  confirmAckWait(next, answer);
  const isNarrowed = filterOf(next) !== '' && filterOf(next) !== filterOf(config);
  if (isNarrowed || idleLimitOf(next) < idleLimitOf(config))
    await confirmLoss(waitingOf(answer.current), ['interest'], answer);
  await save({ stream, name }, next, 'update');
}

/** The server replaces the ack wait with the first step of a backoff. */
function confirmAckWait({ ack_wait: ackWait, backoff }: Config, { confirm }: Submission): void {
  if (!ackWait || !Array.isArray(backoff) || backoff.length === 0) return;
  const [own, first] = [ackWait, backoff[0]].map((ns) => durationText(numberOf(ns)));
  if (own !== first)
    confirm({ text: `The first step of the backoff replaces the ack wait: ${first}, not ${own}.` });
}

/** Streams with these retention policies remove the messages that the consumer gives up. */
async function confirmLoss(
  amount: number,
  policies: string[],
  { current: { stream_name: stream }, confirm, signal }: Answer<ConsumerInfo>,
): Promise<void> {
  if (amount <= 0) return;
  const { retention } = (await streamInfo(stream)).config;
  const text = `${stream} has ${retention} retention, so this permanently removes up to ${counted(amount, 'message')}.`;
  if (policies.includes(retention)) confirm({ topic: 'loss', amount, text });
  signal.throwIfAborted();
}

const pauseOf = ({ paused, config }: ConsumerInfo): string =>
  paused ? `paused until ${time(config.pause_until)}` : 'not paused';

/** Without `until`, the pause ends. */
function setPause({ seen, current, confirm }: Answer<ConsumerInfo>, until?: string) {
  if (current.paused && pauseOf(current) !== pauseOf(seen))
    confirm({ text: `In the meantime, the consumer was ${pauseOf(current)}.` });
  const subject = `CONSUMER.PAUSE.${current.stream_name}.${current.name}`;
  return api(subject, until === undefined ? undefined : { pause_until: until });
}

const pauseNote = (info: ConsumerInfo) => <Note>The consumer is {pauseOf(info)}.</Note>;

function Pause({ stream, name }: Named) {
  return (
    <Action
      verb="Pause"
      title={`Pause the consumer ${name}?`}
      target={consumerTarget(stream, name)}
      body={pauseNote}
      run={(values, answer) => setPause(answer, timeIn(values('For'), answer.current))}
    >
      <Field name="For" value="1h" />
    </Action>
  );
}

function Resume({ stream, name }: Named) {
  return (
    <Action
      verb="Resume"
      title={`Resume the consumer ${name}?`}
      target={consumerTarget(stream, name)}
      body={pauseNote}
      run={(_, answer) => setPause(answer)}
    />
  );
}

/** By the server's clock, because that of the browser may be wrong. */
function timeIn(duration: string, { ts }: ConsumerInfo): string {
  const ms = parseDuration(duration) / 1e6;
  if (ms < 1000) throw new Error('A pause must last at least 1s');
  return new Date(Date.parse(ts) + ms).toISOString();
}

function Reset({ stream, name }: Named) {
  async function run(values: Values, answer: Answer<ConsumerInfo>): Promise<unknown> {
    const { current, signal } = answer;
    const seq = await startOf(stream, values('From sequence'), values('From time'));
    if (seq !== undefined) await checkReached(stream, seq);
    const skipped = Math.min(waitingOf(current), (seq ?? 0) - 1 - current.ack_floor.stream_seq);
    await confirmLoss(skipped, ['interest', 'workqueue'], answer);
    signal.throwIfAborted();
    return api(`CONSUMER.RESET.${stream}.${name}`, seq === undefined ? undefined : { seq });
  }
  const body = ({ ack_floor: floor }: ConsumerInfo) => (
    <Note>
      The consumer delivers all messages again from the position that you enter, and skips earlier
      messages. If both fields are empty, delivery starts after the ack floor, which is now{' '}
      {count(floor.stream_seq)}.
    </Note>
  );
  const title = `Reset the consumer ${name}?`;
  return (
    <Action verb="Reset" title={title} target={consumerTarget(stream, name)} body={body} run={run}>
      <StartFields />
    </Action>
  );
}

/** A consumer that is reset to a later sequence would skip messages that are not even published yet. */
async function checkReached(stream: string, seq: number): Promise<void> {
  const next = (await streamInfo(stream)).state.last_seq + 1;
  if (seq > next)
    throw new Error(
      `${stream} has not reached that sequence. To skip all of its messages, enter ${next}.`,
    );
}

function Delete({ stream, name }: Named) {
  async function run(_: Values, answer: Answer<ConsumerInfo>): Promise<unknown> {
    await confirmLoss(waitingOf(answer.current), ['interest'], answer);
    return api(`CONSUMER.DELETE.${stream}.${name}`);
  }
  const body = (info: ConsumerInfo) => (
    <Note>
      The consumer has {counted(waitingOf(info), 'message')} waiting. Its position in the stream
      will be lost.
    </Note>
  );
  return (
    <Action
      dangerous
      verb="Delete"
      title={`Delete the consumer ${name}?`}
      target={consumerTarget(stream, name)}
      body={body}
      run={run}
    />
  );
}
