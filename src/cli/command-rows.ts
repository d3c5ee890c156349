/** The commands beside the server. Their parsing, their help, the man page and completion all come from this table. */
import { type CommandRow, flag } from './command-flag.ts';
import { type CommandName, commandSummaries } from './command-summaries.ts';

const usualCodes = '0 success, 1 failure, 2 the command is wrong';
const responseTimeout = flag(
  '--timeout <time>',
  'How long to wait for each response of a server (default: 30s)',
);
const bucketTimeout = flag(
  '--timeout <time>',
  'How long to keep trying while the bucket fails (default: 1m)',
);
const context = flag(
  '--context <context>',
  'A context of the nats CLI, a context file or a URL, for the account of the stream (default: the selected context)',
);
const variables = 'NATS_URL and the other variables of the nats CLI override a context.';
const append = flag(
  '--append',
  'If a stream was created again and has been used, add the saved messages to it',
);

/** They decide what is copied from the bucket. */
const copyFlags = [
  flag(
    '-sd, --store_dir <dir>',
    'The store directory, if it is not the one in the configuration file',
  ),
  flag('--allow-gaps', 'Accept ranges of sequences that no object covers'),
  flag('--skip-damaged', 'Leave out the messages that cannot be read from any object'),
  flag('--until <sequence>', 'Leave out later messages'),
  flag('--exclude <names>', 'Ignore these objects, separated by commas'),
  flag('--no-limits', 'Remove max_age, max_msgs and max_bytes from the configuration'),
  flag('--apply-limits', 'Let the limits remove the oldest messages, if there are too many'),
  flag('--include-removed', 'Also restore deleted and purged messages that the objects still have'),
];

/** The sources of `tnatsd restore`. Each takes only its own flags. */
export const restoreSources = {
  quarantine: {
    doc: 'By default the stream comes from the quarantine of the servers, where keep_deleted puts deleted streams.',
    flags: [
      flag('--list', 'Only show the copies that the servers have'),
      flag('--server <name>', 'Use a copy on this server'),
      flag(
        '--entry <entry>',
        'Use this copy, instead of the best one of the stream that was deleted last',
      ),
    ],
  },
  backup: {
    doc: 'It can also come from a backup.',
    flags: [
      flag(
        '--backup <dir>',
        'One backup, or a directory whose newest backup of the stream is used',
      ),
    ],
  },
  bucket: {
    doc: 'An offloaded stream can come from its bucket. Run the command beside one of the servers, as its user.',
    flags: [
      flag('--bucket', 'Copy the stream from the bucket'),
      flag('-c, --config <file>', 'The configuration file of that server'),
      flag('--id <id>', 'The history to restore, if "offload list" shows several'),
      ...copyFlags,
    ],
  },
};

const details: Record<CommandName, Omit<CommandRow, 'name' | 'synopsis' | 'doc'>> = {
  demo: {
    details:
      'They listen on 127.0.0.1, with JetStream, a system account and the dashboard. Ctrl-C stops them and deletes their data.',
    flags: [
      flag('--port <port>', 'The first of three ports for clients (4222)'),
      flag('--http_port <port>', 'The first of three monitoring ports (8222)'),
      flag('--cluster_port <port>', 'The first of three ports for routes (6222)'),
      flag(
        '--restart_after <s>',
        'Seconds to wait before a server that has exited is restarted (30)',
      ),
    ],
    groups: [
      {
        doc: 'For tests in any language, --control starts servers on free ports instead, with an HTTP interface that moves their clock and causes faults. It prints the addresses as one line of JSON, and ends when its standard input is closed.',
        flags: [
          flag('--control', 'Start servers for a test'),
          flag('--servers <count>', 'How many, from 1 to 9 (3)'),
          flag(
            '-c, --config <file>',
            'Their configuration. Its store, ports and peers are not used',
          ),
        ],
      },
    ],
    misuseCode: 1,
  },
  mkpasswd: {
    flags: [
      flag('-p', 'Read the password from standard input instead of generating one'),
      flag('-c <cost>', 'Cost of the hash, 4 to 31 (default: 11)'),
    ],
  },
  store: {
    details: 'Only list and delete can be used while a server is running on the directory.',
    flags: [
      flag(
        '-sd, --store_dir <dir>',
        'The store directory, as configured (the streams are in <dir>/jetstream)',
      ),
    ],
    verbs: [
      {
        name: 'fold',
        synopsis: '-sd <dir>',
        doc: 'applies the journal that a crash left behind to the store files, and removes the journal. nats-server then finds all acknowledged data. There is no journal after a clean shutdown.',
        flags: [
          flag(
            '-c, --config <file>',
            'The configuration file, for the key of the store, and for its directory without -sd',
          ),
        ],
      },
      {
        name: 'list',
        synopsis: '-sd <dir>',
        doc: 'shows the quarantine: streams, consumers and Raft logs that their cluster does not know, and copies of damaged files. Deleted streams are there for the time of keep_deleted, or for 24 hours if the server was down.',
      },
      {
        name: 'restore',
        synopsis: '-sd <dir> [--replace] <entry>',
        doc: 'moves a stream or consumer from quarantine back into the store. A restored stream is detached.',
        flags: [
          flag('--replace', 'Move an existing stream or consumer with the same name to quarantine'),
        ],
      },
      {
        name: 'delete',
        synopsis: '-sd <dir> <entry>...',
        doc: 'permanently deletes entries from quarantine.',
      },
      {
        name: 'detach',
        synopsis: '-sd <dir> <account> <stream>',
        doc: 'detaches a stream from its cluster, so that a standalone server can serve it. If the server starts in a cluster, the files are used only if this server has the only replica of the stream with that name. Otherwise they are moved to quarantine.',
      },
      {
        name: 'adopt',
        synopsis: '-sd <dir> [--leave-cluster]',
        doc: 'marks all streams and consumers for adoption. The next cluster that the server starts in adopts them with one replica. A stream is refused if the cluster already has a stream with the same name.',
        flags: [flag('--leave-cluster', 'Leave the cluster that the server was a member of')],
      },
    ],
  },
  doctor: {
    details: '<url> is the monitoring port of a server, such as http://127.0.0.1:8222.',
    flags: [flag('--json', 'Print the findings as JSON')],
    exitCodes: '0 no findings, 1 warnings, 2 critical findings, 3 a server could not be queried',
    misuseCode: 3,
  },
  reload: {
    details:
      'This includes its certificates. <pid> is the process id of the server, or its pid file. It is not needed if only one server runs.',
    flags: [flag('--timeout <time>', 'How long to wait for the result (default: 30s)')],
    exitCodes: '0 reloaded, 1 the reload failed, 2 the result is unknown or the command is wrong',
  },
  'can-stop': {
    details:
      'It stops nothing. <url> is the monitoring port of the server, such as http://127.0.0.1:8222. After a safe result, the checks of other servers count this one as stopped for a minute.',
    flags: [
      flag(
        '-c, --config <file>',
        'Instead of <url>: find that port in the configuration file of a server on this machine',
      ),
      flag('--machine', 'Check a stop of all servers with the same value of unique_tag'),
      flag('--wait <time>', 'Repeat the check until it is safe, for at most this time, such as 5m'),
      flag('--json', 'Print the result as JSON'),
    ],
    exitCodes: '0 safe, 1 not safe, 2 the server could not be queried or the command is wrong',
  },
  backup: {
    details: `Each <context> is the name of a context of the nats CLI, the path of a context file, or a URL. Name one for each account, and for each JetStream domain in which the account has streams. The default is the selected context. ${variables}`,
    verbs: [
      {
        name: 'create',
        synopsis: '[options] <dir> [<context>...]',
        doc: 'saves all streams of these accounts in a new folder of <dir>, and validates them.',
        flags: [
          flag(
            '--system <context>',
            'Fail if an account with streams has no context; needs the system account',
          ),
          flag('--keep <count>', 'Delete older backups, so that this many complete ones remain'),
          flag(
            '--include-offloaded',
            'Also save the messages of offloaded streams, which downloads all of them',
          ),
          responseTimeout,
        ],
      },
      {
        name: 'verify',
        synopsis: '[options] <dir>',
        doc: 'checks one backup, or the newest complete backup in <dir>.',
        flags: [flag('--max-age <time>', 'Fail if the backup is older than this, such as 26h')],
      },
      {
        name: 'restore',
        synopsis: '[options] <dir> [<context>...]',
        doc: 'restores one backup, or the newest complete backup in <dir>. Repeat it to continue an interrupted restore.',
        flags: [
          append,
          flag(
            '--skip-existing',
            'Only compare such a stream with the backup, and restore the others',
          ),
          flag(
            '--partial',
            'Leave out the accounts that have no context, and offloaded streams that were not restored from their bucket',
          ),
          flag('--replicas <count>', 'Give every stream and durable consumer this many replicas'),
          responseTimeout,
        ],
      },
    ],
    exitCodes: usualCodes,
  },
  restore: {
    details: `<stream> may also be the name of a key-value bucket or an object store. A stream of that name is replaced only if it never had a message. Repeat the command to continue an interrupted restore. ${variables}`,
    flags: [
      context,
      flag(
        '--replicas <count>',
        'Give the stream this many replicas, instead of as many as it had',
      ),
      flag('--as <name>', 'Restore a copy under this name, beside the stream that exists'),
      append,
      flag(
        '--timeout <time>',
        'How long to wait for a server (default: 30s), or for the bucket (default: 1m)',
      ),
    ],
    groups: Object.values(restoreSources),
    exitCodes: usualCodes,
  },
  repair: {
    details: `<stream> may also be the name of a key-value bucket or an object store. The command waits for repairs that are under way. Repeat it if it is interrupted. ${variables}`,
    flags: [context, responseTimeout],
    groups: [
      {
        doc: 'If the servers cannot repair the stream by themselves, one of these flags decides. Without them nothing is changed. The other replicas are then rebuilt, and their old files go to quarantine. The servers keep running.',
        flags: [
          flag(
            '--accept-loss',
            'Go on with the messages that are left, on the most complete replica',
          ),
          flag('--use <server>', 'Go on with the replica on this server'),
        ],
      },
    ],
    exitCodes: '0 the stream is sound, 1 it is not, 2 the command is wrong',
  },
  declarations: {
    details:
      'The output is a file for the option "declarations", with the streams, durable consumers and buckets. <url> is the monitoring port of a tnatsd or nats-server, such as http://127.0.0.1:8222. Each server reports only its own data, so list all servers of a cluster.',
    flags: [flag('--json', 'Print JSON instead of the configuration file format')],
  },
  oidc: {
    flags: [flag('-c, --config <file>', 'The configuration file with the oidc block')],
    verbs: [
      {
        name: 'check',
        synopsis: '-c <file> < token',
        doc: 'prints the checks, the rule and the permissions.',
      },
    ],
    exitCodes:
      '0 accepted, 1 refused, 2 invalid command or configuration, 3 the keys could not be fetched',
  },
  permissions: {
    details:
      'Without a subject, it lists the rules of the user. With one, it decides a message or request to that subject. It needs no running server.',
    flags: [
      flag('-c, --config <file>', 'The configuration file with the user'),
      flag('--user <name>', 'The name or public nkey of the user'),
      flag('--creds <file>', 'Instead of -c and --user: a file with the JWT of a user'),
      flag('--subscribe', 'Decide a subscription to the subject'),
    ],
    exitCodes:
      '0 allowed, 1 refused, 2 invalid command or configuration, 3 it depends on a stream or consumer',
  },
  offload: {
    flags: [flag('-c, --config <file>', 'The configuration file with the offload block')],
    verbs: [
      {
        name: 'check',
        synopsis: '-c <file>',
        doc: 'writes, reads, lists and deletes a small object in the bucket, and explains what fails.',
      },
      {
        name: 'list',
        synopsis: '-c <file>',
        doc: 'shows each history of each stream in the bucket, with its id and the server that used it last.',
        flags: [bucketTimeout],
      },
      {
        name: 'restore',
        synopsis: '-c <file> [options] <id>',
        doc: 'copies a stream from the bucket into the store of a stopped server. The copy gets objects of its own, and the old ones are only read. Repeat the command to continue an interrupted restore.',
        flags: [
          flag('--account <name>', 'Restore into this account instead of the original one'),
          ...copyFlags,
          bucketTimeout,
        ],
      },
      {
        name: 'discard',
        synopsis: '-c <file> [--yes] [--force] <id>',
        doc: 'deletes an old history from the bucket, except for the objects that a later one needs.',
        flags: [
          flag('--yes', 'Delete it. Without this flag, the command only says what it would do'),
          flag(
            '--force',
            'Do so even if a server has used it lately, or no history has replaced it',
          ),
          bucketTimeout,
        ],
      },
    ],
    exitCodes: '0 success, 1 failure, 2 invalid command or configuration',
  },
  completion: {
    verbs: [
      { name: 'bash', synopsis: '', doc: 'prints the script for bash.' },
      { name: 'zsh', synopsis: '', doc: 'prints the script for zsh.' },
      { name: 'fish', synopsis: '', doc: 'prints the script for fish.' },
    ],
  },
  man: {},
};

export const commandRows: readonly CommandRow[] = commandSummaries.map((summary) =>
  Object.assign({}, summary, details[summary.name]),
);
