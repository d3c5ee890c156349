/** Estimates how many of its messages a stream would remove under a new configuration. */
import { type Config, numberOf } from './config-fields.ts';
import { getMessage, messagesFrom, type StreamInfo, streamInfo } from './jetstream-api.ts';

/** So many expired messages are counted one by one, where sequences have gaps. */
const countedMax = 1000;

type Loss = (info: StreamInfo, limit: number) => number | Promise<number>;

const losses: Record<string, Loss> = {
  max_msgs: ({ state }, limit) => state.messages - limit,
  max_bytes: ({ state }, limit) => Math.ceil(state.messages * (1 - limit / state.bytes)),
  max_age: expired,
  max_msgs_per_subject: aboveSubjectLimit,
};

export async function lossUnder(next: Config, info: StreamInfo): Promise<number> {
  const config: Config = info.config;
  const { messages } = info.state;
  // Which of them a consumer still needs is known only to the server.
  if (messages === 0 || next.retention !== config.retention) return messages;
  let loss = 0;
  for (const [key, lossOf] of Object.entries(losses)) {
    const [before, limit] = [numberOf(config[key]), numberOf(next[key])];
    if (limit > 0 && (before <= 0 || limit < before))
      loss = Math.max(loss, await lossOf(info, limit));
  }
  return loss;
}

async function expired({ config, state, ts }: StreamInfo, ageNs: number): Promise<number> {
  const since = new Date(Math.max(0, Date.parse(ts) - ageNs / 1e6)).toISOString();
  const kept = await getMessage(config.name, { start_time: since, next_by_subj: '>' }, 0);
  if (kept === undefined) return state.messages;
  const span = kept.sequence - state.first_seq;
  if (!state.num_deleted) return span;
  let counted = 0;
  for await (const { sequence } of messagesFrom(config.name, state.first_seq, '>', 0)) {
    if (sequence >= kept.sequence) break;
    if (++counted === countedMax) return Math.min(span, state.messages);
  }
  return counted;
}

/** The server lists 100,000 subjects. Each of the others keeps at least one message. */
async function aboveSubjectLimit({ config }: StreamInfo, limit: number): Promise<number> {
  const { state, total = 0 } = await streamInfo(config.name, '>');
  const counts = Object.values(state.subjects ?? {});
  const kept = counts.reduce((sum, one) => sum + Math.min(one, limit), total - counts.length);
  return state.messages - kept;
}
