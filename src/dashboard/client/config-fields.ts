/** The fields of the forms for streams, buckets and consumers: how each reads and writes a configuration. */
import {
  durationText,
  parseCount,
  parseDuration,
  parseSize,
  parseTime,
  sizeText,
} from './quantities.ts';

export type Config = Readonly<Record<string, unknown>>;

export interface ConfigField {
  label: string;
  /** What it shows of a configuration. */
  textOf(config: Config): string;
  /** The members that this text changes. Throws what is wrong with it. */
  membersOf(text: string, config: Config): Config;
  placeholder?: string;
  /** For a choice; the first is the default. */
  options?: string[];
  /** It cannot be changed later. */
  isFixed?: boolean;
}

const listOf = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);
const joined = (list: unknown): string => (Array.isArray(list) ? list.join(', ') : '');
/** Also of the raw numbers of `parseExactly`. */
export const numberOf = (value: unknown): number => Number(JSON.stringify(value ?? 0));

/** Empty stands for 0, which the server takes for no limit, or for its default. */
const amount =
  (parse: (text: string) => number, show: (value: number) => string) =>
  (label: string, key: string, placeholder: string): ConfigField => ({
    label,
    placeholder,
    textOf: (config) => (numberOf(config[key]) > 0 ? show(numberOf(config[key])) : ''),
    membersOf: (text) => ({ [key]: text === '' ? 0 : parse(text) }),
  });

const duration = amount(parseDuration, durationText);
const size = amount(parseSize, sizeText);
const count = amount(parseCount, String);

function choice(label: string, key: string, options: string[], isFixed = false): ConfigField {
  return {
    label,
    options,
    isFixed,
    textOf: (config) => String(config[key] ?? options[0]),
    membersOf: (text) => ({ [key]: /^\d+$/.test(text) ? Number(text) : text }),
  };
}

const description: ConfigField = {
  label: 'Description',
  textOf: (config) => String(config.description ?? ''),
  membersOf: (text) => ({ description: text }),
};

const maxAge: ConfigField = {
  ...duration('Keep for', 'max_age', 'forever, or 7 days'),
  // The server refuses a window for duplicates that is longer.
  membersOf(text, config) {
    const ns = text === '' ? 0 : parseDuration(text);
    const shortens = ns > 0 && numberOf(config.duplicate_window) > ns;
    return shortens ? { max_age: ns, duplicate_window: ns } : { max_age: ns };
  },
};

const storeFields: ConfigField[] = [
  maxAge,
  size('Size limit', 'max_bytes', 'none; or 10 GiB'),
  choice('Storage', 'storage', ['file', 'memory'], true),
  choice('Replicas', 'num_replicas', ['1', '3', '5']),
];

export const streamFields: ConfigField[] = [
  {
    label: 'Subjects',
    placeholder: 'orders.>, returns.*',
    textOf: (config) => joined(config.subjects),
    membersOf: (text) => ({ subjects: listOf(text) }),
  },
  description,
  choice('Retention', 'retention', ['limits', 'interest', 'workqueue'], true),
  choice('When full, discard', 'discard', ['old', 'new']),
  ...storeFields,
  count('Message limit', 'max_msgs', 'none; or 1M'),
  count('Limit per subject', 'max_msgs_per_subject', 'none; or 100'),
  size('Largest message', 'max_msg_size', 'any; or 64 KiB'),
  duration('Duplicate window', 'duplicate_window', '2m'),
];

export const bucketFields: ConfigField[] = [
  description,
  choice('History', 'max_msgs_per_subject', ['1', '5', '10', '64']),
  size('Largest value', 'max_msg_size', 'any; or 64 KiB'),
  ...storeFields,
];

export const objectStoreFields: ConfigField[] = [description, ...storeFields];

const deadLetterKey = 'tnatsd.dead_letter';

export const consumerFields: ConfigField[] = [
  {
    label: 'Filter',
    placeholder: 'all; or orders.eu.*',
    textOf: (config) => String(config.filter_subject ?? joined(config.filter_subjects)),
    membersOf(text) {
      const filters = listOf(text);
      return filters.length > 1
        ? { filter_subject: undefined, filter_subjects: filters }
        : { filter_subject: filters[0], filter_subjects: undefined };
    },
  },
  description,
  choice('Deliver', 'deliver_policy', ['all', 'new', 'last', 'last_per_subject'], true),
  {
    label: 'Or start at',
    placeholder: 'a sequence; or 2h ago',
    isFixed: true,
    textOf: () => '',
    membersOf: (text) =>
      /^\d+$/.test(text)
        ? { deliver_policy: 'by_start_sequence', opt_start_seq: parseCount(text) }
        : { deliver_policy: 'by_start_time', opt_start_time: parseTime(text).toISOString() },
  },
  choice('Acknowledge', 'ack_policy', ['explicit', 'all', 'none'], true),
  duration('Ack wait', 'ack_wait', '30s'),
  count('Max deliveries', 'max_deliver', 'no limit; or 5'),
  {
    ...count('Max unacknowledged', 'max_ack_pending', '1000; or unlimited'),
    textOf: ({ max_ack_pending: max }) => (max === -1 ? 'unlimited' : String(max ?? '')),
    membersOf: (text) => ({ max_ack_pending: text === 'unlimited' ? -1 : parseCount(text || '0') }),
  },
  {
    label: 'Backoff',
    placeholder: 'none; or 1s, 30s, 5m',
    textOf: ({ backoff }) =>
      Array.isArray(backoff) ? joined(backoff.map(numberOf).map(durationText)) : '',
    membersOf: (text) => ({ backoff: text ? text.split(',').map(parseDuration) : undefined }),
  },
  duration('Delete when idle for', 'inactive_threshold', 'never; or 1h'),
  {
    label: 'Dead letters',
    options: ['none', 'all', 'max_deliver', 'term'],
    textOf: ({ metadata }) => String((metadata as Config | undefined)?.[deadLetterKey] ?? 'none'),
    membersOf: (text, { metadata }) => ({
      metadata: { ...(metadata as Config | undefined), [deadLetterKey]: text },
    }),
  },
];
