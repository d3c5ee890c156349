/** The uses of a cluster: each makes its streams, works on them in bursts, and knows what must be there in the end. */
import { featureWorkloads } from './feature-workloads.ts';
import type { Checker } from './findings.ts';
import { promiseWorkloads } from './promise-workloads.ts';
import { copiesOf } from './replicas.ts';
import { type Held, idOf, replacedIn, StreamHistory } from './stream-history.ts';
import type { Users } from './users.ts';

export interface Workload {
  burst(): Promise<unknown>;
  /** What has to come about by itself on a healed cluster: `missing` tells what has not yet. */
  readonly awaits?: {
    readonly checker: Checker;
    readonly missing: () => Promise<string | undefined>;
  };
  /** At rest; beyond that all replicas are equal. */
  check?(): Promise<void>;
}

const errorCodes = { noMessage: 10_037, wrongLastSequence: 10_071 } as const;

/** Removes nothing: plain messages, ones with ids, atomic batches, and a consumer. */
async function log(users: Users): Promise<Workload> {
  const history = await users.createStream('LOG', { allow_atomic: true });
  const consumer = await users.createConsumer(history);
  const ways = ['publish', 'publishOnce', 'publishBatch'] as const;
  return {
    burst: () =>
      Promise.all([
        users.times(3, () => users[users.random.pick(ways)](history)),
        users.consume(consumer, 5, 0.2),
      ]),
    check: async () => history.check(await users.held('LOG')),
  };
}

/** Limits, deletes and purges, in blocks so small that there are several. */
async function limits(users: Users): Promise<Workload> {
  const { random } = users;
  const perSubject = random.pick([-1, 3, 8]);
  const most = random.pick([10, 25]);
  const config = { max_msgs: most, max_bytes: 120_000, max_msgs_per_subject: perSubject };
  const history = await users.createStream('LIMITS', config);
  const kept = perSubject > 0 ? perSubject : most;
  return {
    burst: () =>
      users.times(8, () =>
        random.chance(0.8) ? users.publish(history, random.below(4000)) : remove(users, history),
      ),
    async check() {
      const held = await users.held('LIMITS');
      const { last_seq } = (await users.client.api('STREAM.INFO.LIMITS')).state;
      if (held.length > most) users.findings.add('acks', `LIMITS has ${held.length} messages`);
      history.check(held, ({ sequence }) => sequence <= last_seq - kept);
    },
  };
}

/** Now and then more at once than an append entry, or a group of the committer, takes. */
async function bulk(users: Users): Promise<Workload> {
  const { random } = users;
  const most = 12;
  const history = await users.createStream('BULK', { max_msgs: most });
  return {
    burst() {
      const size = random.chance(0.12) ? random.pick([100_000, 300_000]) : 0;
      return users.times(6, () => users.publish(history, size));
    },
    async check() {
      history.check(
        await users.held('BULK'),
        ({ sequence }) => sequence <= history.lastSequence - most,
      );
    },
  };
}

async function remove(users: Users, history: StreamHistory): Promise<void> {
  const { random, client } = users;
  const seq = Math.max(2, history.lastSequence - random.below(20));
  const filter = random.chance(0.7) ? users.subjectOf(history) : undefined;
  const isPurge = random.chance(0.25);
  const onConfirmed = history.removal(({ sequence, subject }) =>
    isPurge ? sequence < seq && subject === (filter ?? subject) : sequence === seq,
  );
  const answer = isPurge
    ? await client.tryApi(`STREAM.PURGE.${history.name}`, { seq, filter })
    : await client.tryApi(`STREAM.MSG.DELETE.${history.name}`, {
        seq,
        no_erase: random.chance(0.7),
      });
  if (answer?.success) onConfirmed();
}

/** Purges of everything: done again after a restart, they must not take what came later. */
async function purges(users: Users): Promise<Workload> {
  const history = await users.createStream('PURGED');
  const purge = async (): Promise<void> => {
    let through = Number.POSITIVE_INFINITY;
    const onConfirmed = history.removal(({ sequence }) => sequence <= through);
    if (!(await users.client.tryApi('STREAM.PURGE.PURGED'))?.success) return;
    onConfirmed();
    const next = await users.publish(history);
    if (next?.seq > 0) through = next.seq - 1;
  };
  return {
    burst: () =>
      users.times(4, () => (users.random.chance(0.1) ? purge() : users.publish(history))),
    check: async () => history.check(await users.held('PURGED')),
  };
}

/** Removals that depend on what is there: rollups, and purges that keep the newest of a subject. */
async function rollups(users: Users): Promise<Workload> {
  const { random } = users;
  const history = await users.createStream('ROLLED', {
    allow_rollup_hdrs: true,
    compression: random.pick(['none', 's2']),
  });
  const rollUp = async (): Promise<void> => {
    const own = history.attempt(users.subjectOf(history));
    const onConfirmed = history.removal(
      ({ subject, sequence }) => subject === own.subject && sequence < own.sequence,
    );
    if ((await users.send(history, own, { headers: { 'Nats-Rollup': 'sub' } }))?.seq > 0)
      onConfirmed();
  };
  const keep = () =>
    users.client.tryApi('STREAM.PURGE.ROLLED', { filter: users.subjectOf(history), keep: 2 });
  return {
    burst: () =>
      users.times(5, () =>
        random.chance(0.75) ? users.publish(history) : random.pick([rollUp, keep])(),
      ),
    async check() {
      const held = await users.held('ROLLED');
      history.check(held, replacedIn(held));
    },
  };
}

/** A key-value bucket whose writers read, and then compare and set. */
async function keys(users: Users): Promise<Workload> {
  const config = {
    max_msgs_per_subject: users.random.pick([1, 3]),
    discard: 'new',
    allow_direct: true,
  };
  const history = await users.createStream('KV', config);
  const update = async (): Promise<void> => {
    const subject = users.subjectOf(history);
    const { message, error } =
      (await users.client.tryApi('STREAM.MSG.GET.KV', { last_by_subj: subject })) ?? {};
    if (message !== undefined) history.saw(idOf(atob(message.data)), message.seq);
    else if (error?.err_code !== errorCodes.noMessage) return;
    const attempt = history.attempt(subject, message?.seq ?? 0);
    const headers = { 'Nats-Expected-Last-Subject-Sequence': attempt.expected };
    const refusal = (await users.send(history, attempt, { headers }))?.error;
    if (refusal?.err_code !== errorCodes.wrongLastSequence) return;
    history.refused(attempt, Number(refusal.description.split(' ').at(-1)));
  };
  return {
    burst: () => users.times(5, update),
    async check() {
      const held = await users.held('KV');
      history.check(held, replacedIn(held));
    },
  };
}

/** A stream whose messages go when all its consumers have acknowledged them. */
function retained(name: string, retention: string, count: number) {
  return async (users: Users): Promise<Workload> => {
    const history = await users.createStream(name, { retention });
    const consumers = [await users.createConsumer(history)];
    while (consumers.length < count) consumers.push(await users.createConsumer(history));
    const missing = async (): Promise<string | undefined> => {
      const left = (await users.held(name)).map(({ sequence }) => sequence);
      return left.length > 0 ? `${name} keeps ${left.join()} for nobody` : undefined;
    };
    return {
      burst: () =>
        Promise.all([
          users.times(4, () => users.publish(history)),
          ...consumers.map((one) => users.consume(one, 3, 0.2)),
        ]),
      awaits: { checker: 'consumers', missing },
      check: async () => history.check(await users.held(name), () => true),
    };
  };
}

/** A mirror and a source have every message of their origin once, in its order. */
async function copies(users: Users): Promise<Workload> {
  const history = await users.createStream('ORIGIN');
  await users.createStream('MIRROR', { mirror: { name: 'ORIGIN' } });
  await users.createStream('SOURCED', { sources: [{ name: 'ORIGIN' }] });
  const differs = async (
    name: string,
    shown: (message: Held) => string,
  ): Promise<string | undefined> => {
    const origin = [...(await users.held('ORIGIN')).map(shown), 'no more'];
    const copy = [...(await users.held(name)).map(shown), 'no more'];
    const at = origin.findIndex((line, i) => line !== copy[i]);
    return at < 0 ? undefined : `${name} has ${copy[at]} where its origin has ${origin[at]}`;
  };
  const missing = async (): Promise<string | undefined> =>
    (await differs('MIRROR', ({ id, sequence }) => `${id} as ${sequence}`)) ??
    differs('SOURCED', ({ id }) => id);
  return {
    burst: () => users.times(4, () => users.publish(history)),
    awaits: { checker: 'copies', missing },
    check: async () => history.check(await users.held('ORIGIN')),
  };
}

/** Streams come and go: what was confirmed stays so. */
async function assets(users: Users): Promise<Workload> {
  const made: StreamHistory[] = [];
  const deleted: string[] = [];
  let count = 0;
  const create = async (): Promise<void> => {
    const name = `T${++count}`;
    const config = { name, subjects: [`${name}.*`], ...users.defaults };
    if (!(await users.client.tryApi(`STREAM.CREATE.${name}`, config))?.config) return;
    const history = new StreamHistory(name, users.findings);
    made.push(history);
    users.onPromise?.();
    await users.publish(history);
  };
  const drop = async ({ name }: StreamHistory): Promise<void> => {
    if ((await users.client.tryApi(`STREAM.DELETE.${name}`))?.success) deleted.push(name);
  };
  const missing = async (): Promise<string | undefined> => {
    const names: string[] = (await users.client.tryApi('STREAM.NAMES'))?.streams ?? [];
    const lost = made.find(({ name }) => !names.includes(name));
    const back = deleted.find(
      (name) => names.includes(name) || copiesOf(users.cluster, name).length > 0,
    );
    return lost
      ? `${lost.name} was made, and is gone`
      : back && `${back} was deleted, and is there`;
  };
  return {
    burst: () => (made.length > 2 ? drop(made.splice(users.random.below(3), 1)[0]!) : create()),
    awaits: { checker: 'assets', missing },
    async check() {
      for (const history of made) history.check(await users.held(history.name));
    },
  };
}

export const basicWorkloads = {
  log,
  limits,
  bulk,
  purges,
  rollups,
  keys,
  work: retained('WORK', 'workqueue', 1),
  interest: retained('INTEREST', 'interest', 2),
  copies,
  assets,
} as const;

export const workloads = { ...basicWorkloads, ...featureWorkloads, ...promiseWorkloads } as const;

export type WorkloadName = keyof typeof workloads;
