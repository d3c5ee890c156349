/**
 * What people ask of a server that has a lot: keys, streams, consumers, subscriptions. Each question is about all of it, or has to look
 * at all of it unless somebody thought of that.
 */
import type { Asker } from './asker.ts';

export interface Question {
  readonly what: string;
  ask(asker: Asker): Promise<unknown>;
}

/** Subjects of the bucket: 1,000 groups of keys. */
export const keyOf = (bucket: string, number: number): string =>
  `$KV.${bucket}.${number % 1000}.${number}.name`;

export const bucketConfig = (bucket: string, storage: string): object => ({
  name: `KV_${bucket}`,
  subjects: [`$KV.${bucket}.>`],
  storage,
  max_msgs_per_subject: 5,
  discard: 'new',
  allow_rollup_hdrs: true,
  allow_direct: true,
});

const pageLimit = 100_000;

async function allPages(asker: Asker, stream: string, filter: string): Promise<void> {
  for (let offset = 0, total = 1; offset < total; offset += pageLimit) {
    const answer = await asker.api(`STREAM.INFO.${stream}`, { subjects_filter: filter, offset });
    total = Number(/"total":(\d+)/.exec(answer)?.[1]);
  }
}

export function consume(stream: string, more: object, deliver = 'all'): Question['ask'] {
  const name = `c${Math.random().toString(36).slice(2)}`;
  const config = { name, ack_policy: 'none', deliver_policy: deliver, ...more };
  const inactive_threshold = 3_600_000_000_000;
  return (asker) =>
    asker.api(`CONSUMER.CREATE.${stream}.${name}`, {
      stream_name: stream,
      config: { ...config, inactive_threshold },
    });
}

/** A consumer with this filter delivers what there is; nothing for one that matches nothing. */
async function fetchNothing(asker: Asker, stream: string, filter: string): Promise<void> {
  const name = `n${Math.random().toString(36).slice(2)}`;
  await consume(stream, { name, filter_subject: filter })(asker);
  await asker.ask(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`, { batch: 1, no_wait: true });
}

async function watch(asker: Asker, stream: string, filter: string, count: number): Promise<void> {
  const name = `w${Math.random().toString(36).slice(2)}`;
  let seen = 0;
  await new Promise<void>((resolve) => {
    const sid = asker.raw.subscribe(`_WATCH.${name}`, ({ reply }) => {
      if (reply.startsWith('$JS.FC') || reply === '') {
        if (reply !== '') asker.raw.publish(reply, '');
        return;
      }
      if (++seen < count) return;
      asker.raw.unsubscribe(sid);
      resolve();
    });
    const config = { filter_subject: filter, deliver_subject: `_WATCH.${name}` };
    const ordered = { flow_control: true, idle_heartbeat: 5_000_000_000, mem_storage: true };
    const more = { ...config, ...ordered, headers_only: true, num_replicas: 1 };
    void consume(stream, more, 'last_per_subject')(asker);
  });
}

const endOfBatch = (answer: string): boolean => /^NATS\/1\.0 \d+/.test(answer);

/** About a bucket with so many keys. */
export function bucketQuestions(bucket: string, keys: number, config: object): Question[] {
  const stream = `KV_${bucket}`;
  const all = `$KV.${bucket}.>`;
  const wild = `$KV.${bucket}.*.*.name`;
  const group = `$KV.${bucket}.7.>`;
  const none = `$KV.${bucket}.*.*.other`;
  const info = `STREAM.INFO.${stream}`;
  const direct = `$JS.API.DIRECT.GET.${stream}`;
  const key = (number: number): string => keyOf(bucket, number % keys);
  return [
    { what: 'nothing', ask: () => new Promise((resolve) => setTimeout(resolve, 300)) },
    { what: 'info, subjects of a group', ask: (a) => a.api(info, { subjects_filter: group }) },
    { what: 'info, all subjects, first page', ask: (a) => a.api(info, { subjects_filter: '>' }) },
    { what: 'info, all subjects', ask: (a) => allPages(a, stream, all) },
    { what: 'info, subjects by wildcards', ask: (a) => allPages(a, stream, wild) },
    {
      what: 'info, all subjects, eight times at once',
      ask: (a) => Promise.all(Array.from({ length: 8 }, () => allPages(a, stream, wild))),
    },
    { what: 'info, deleted', ask: (a) => a.api(info, { deleted_details: true }) },
    { what: 'consumer of everything', ask: consume(stream, {}) },
    { what: 'consumer of all subjects', ask: consume(stream, { filter_subject: all }) },
    { what: 'consumer by wildcards', ask: consume(stream, { filter_subject: wild }) },
    {
      what: 'consumer by wildcards from the middle',
      ask: consume(stream, { filter_subject: wild, opt_start_seq: keys >> 1 }, 'by_start_sequence'),
    },
    {
      what: 'consumer with two filters',
      ask: consume(stream, { filter_subjects: [`$KV.${bucket}.*.*.name`, `$KV.${bucket}.7.8`] }),
    },
    {
      what: 'consumer of the last of each subject',
      ask: consume(stream, { filter_subject: wild }, 'last_per_subject'),
    },
    { what: 'consumer, last', ask: consume(stream, { filter_subject: wild }, 'last') },
    { what: 'watch all keys', ask: (a) => watch(a, stream, all, Math.min(keys, 200_000)) },
    { what: 'fetch what is not there', ask: (a) => fetchNothing(a, stream, none) },
    { what: 'get the last by wildcards', ask: (a) => a.ask(direct, { last_by_subj: wild }) },
    { what: 'get the last, not there', ask: (a) => a.ask(direct, { last_by_subj: none }) },
    { what: 'get the next, not there', ask: (a) => a.ask(direct, { seq: 1, next_by_subj: none }) },
    {
      what: 'read the last by wildcards',
      ask: (a) => a.api(`STREAM.MSG.GET.${stream}`, { last_by_subj: wild }),
    },
    { what: 'get the last of too many', ask: (a) => a.ask(direct, { multi_last: [wild] }) },
    {
      what: 'get the last of a group',
      ask: (a) => a.askUntil(direct, { multi_last: [group] }, endOfBatch),
    },
    {
      what: 'get the last of 1,000 keys',
      ask: (a) => {
        const multi_last = Array.from({ length: 1000 }, (_, i) => key(i * 17));
        return a.askUntil(direct, { multi_last }, endOfBatch);
      },
    },
    {
      what: 'get the last of a group up to the middle',
      ask: (a) =>
        a.askUntil(direct, { multi_last: [group], up_to_seq: (keys >> 1) + 7 }, endOfBatch),
    },
    {
      what: 'get a batch by wildcards',
      ask: (a) => a.askUntil(direct, { batch: 100, seq: 5, next_by_subj: wild }, endOfBatch),
    },
    {
      what: 'publish, nothing expected by wildcards',
      ask: (a) => {
        const lines = [`Nats-Expected-Last-Subject-Sequence: 0`];
        lines.push(`Nats-Expected-Last-Subject-Sequence-Subject: ${wild}`);
        return a.ask(key(5), 'x', lines.join('\r\n'));
      },
    },
    { what: 'delete a message', ask: (a) => a.api(`STREAM.MSG.DELETE.${stream}`, { seq: 999 }) },
    {
      what: 'delete 100 messages, one after the other',
      ask: async (a) => {
        for (let i = 0; i < 100; i++)
          await a.api(`STREAM.MSG.DELETE.${stream}`, { seq: 10_000 + i * 37 });
      },
    },
    {
      what: 'purge 100 keys, one after the other',
      ask: async (a) => {
        for (let i = 0; i < 100; i++)
          await a.api(`STREAM.PURGE.${stream}`, { filter: key(i * 7919) });
      },
    },
    {
      what: 'roll 100 keys up, one after the other',
      ask: async (a) => {
        for (let i = 0; i < 100; i++) await a.ask(key(i * 7907 + 1), 'x', 'Nats-Rollup: sub');
      },
    },
    { what: 'purge a group', ask: (a) => a.api(`STREAM.PURGE.${stream}`, { filter: group }) },
    {
      what: 'purge a group but for 100',
      ask: (a) => a.api(`STREAM.PURGE.${stream}`, { filter: `$KV.${bucket}.8.>`, keep: 100 }),
    },
    {
      what: 'purge all below the first tenth',
      ask: (a) => a.api(`STREAM.PURGE.${stream}`, { seq: Math.floor(keys / 10) }),
    },
    {
      what: 'purge by wildcards but for half',
      ask: (a) => a.api(`STREAM.PURGE.${stream}`, { filter: wild, keep: keys >> 1 }),
    },
    {
      what: 'keep one value of each key',
      ask: (a) => a.api(`STREAM.UPDATE.${stream}`, { ...config, max_msgs_per_subject: 1 }),
    },
    {
      what: 'keep a quarter of the messages',
      ask: (a) => {
        const limits = { max_msgs: keys >> 2, discard: 'old' };
        return a.api(`STREAM.UPDATE.${stream}`, { ...config, ...limits });
      },
    },
    { what: 'purge all subjects', ask: (a) => a.api(`STREAM.PURGE.${stream}`, { filter: all }) },
  ];
}

/** About an account with many streams, consumers and subscriptions; `page` fetches one of monitoring. */
export function crowdQuestions(page: (path: string) => Promise<unknown>): Question[] {
  const api = (subject: string, body: object = {}): Question => ({
    what: `${subject} ${JSON.stringify(body)}`,
    ask: (a) => a.api(subject, body),
  });
  const pages = [
    ...['/varz', '/healthz', '/accountz', '/accountz?acc=$G', '/accstatz?unused=1', '/metrics'],
    ...['/jsz', '/jsz?accounts=1', '/jsz?streams=1', '/jsz?streams=1&consumers=1&config=1'],
    ...['/subsz', '/subsz?subs=1', '/subsz?subs=1&limit=200000', '/subsz?subs=1&test=s.5.a'],
    ...['/connz', '/connz?subs=1', '/connz?subs=detail', '/leafz', '/gatewayz'],
  ];
  return [
    { what: 'nothing', ask: () => new Promise((resolve) => setTimeout(resolve, 300)) },
    api('INFO'),
    api('STREAM.NAMES'),
    api('STREAM.NAMES', { offset: 3000 }),
    api('STREAM.NAMES', { subject: 's.4000.>' }),
    api('STREAM.LIST'),
    api('STREAM.LIST', { offset: 3000 }),
    api('STREAM.LIST', { subject: 's.*.a' }),
    api('STREAM.INFO.CROWD'),
    api('CONSUMER.NAMES.CROWD'),
    api('CONSUMER.LIST.CROWD'),
    api('CONSUMER.LIST.CROWD', { offset: 5000 }),
    ...pages.map((path) => ({ what: path, ask: () => page(path) })),
  ];
}
