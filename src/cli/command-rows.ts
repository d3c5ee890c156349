/** The commands beside the server, for the help, the man page and completion. `words` may follow the name. */
export const commandRows = [
  {
    name: 'demo',
    synopsis: '[options]',
    words: [
      '--port',
      '--http_port',
      '--cluster_port',
      '--restart_after',
      '--control',
      '--servers',
      '--config',
    ],
    doc: 'Start a cluster of three servers on this machine, to try it out',
  },
  {
    name: 'mkpasswd',
    synopsis: '[-p] [-c cost]',
    words: ['-p', '-c'],
    doc: 'Generate a password and its bcrypt hash',
  },
  {
    name: 'store',
    synopsis: '<command> -sd <dir>',
    words: ['fold', 'list', 'restore', 'delete', 'detach', 'adopt'],
    doc: 'Apply the journal to the stream files, manage quarantined streams, move streams into a cluster',
  },
  {
    name: 'doctor',
    synopsis: '<url>...',
    words: ['--json'],
    doc: 'Report problems of a server or its cluster, and how to fix them',
  },
  {
    name: 'reload',
    synopsis: '[<pid>]',
    words: ['--timeout'],
    doc: 'Reload the configuration of a server on this machine, and wait for the result',
  },
  {
    name: 'can-stop',
    synopsis: '<url>',
    words: ['-c', '--machine', '--wait', '--json'],
    doc: 'Check that every stream and consumer keeps its majority if this server stops',
  },
  {
    name: 'backup',
    synopsis: '<command> <dir>',
    words: ['create', 'verify', 'restore'],
    doc: 'Back up the streams of all accounts, verify a backup, or restore it',
  },
  {
    name: 'restore',
    synopsis: '<stream>',
    words: [
      '--context',
      '--replicas',
      '--list',
      '--server',
      '--entry',
      '--backup',
      '--bucket',
      '-c',
      '--id',
    ],
    doc: 'Undelete a stream, or bring it into running servers from the quarantine, a backup or the bucket',
  },
  {
    name: 'repair',
    synopsis: '<stream>',
    words: ['--context', '--accept-loss', '--use'],
    doc: 'Show the replicas of a damaged stream, and accept its loss or choose a replica',
  },
  {
    name: 'declarations',
    synopsis: '<url>...',
    words: ['--json'],
    doc: 'Print the streams of running servers as declarations',
  },
  {
    name: 'oidc',
    synopsis: 'check -c <file>',
    words: ['check', '-c'],
    doc: 'Explain why the OpenID Connect token on standard input is accepted or refused',
  },
  {
    name: 'offload',
    synopsis: '<command> -c <file>',
    words: ['check', 'list', 'restore', 'discard', '-c'],
    doc: 'Test the S3 bucket of the offload block, list the streams in it, or restore or discard one',
  },
  {
    name: 'completion',
    synopsis: '<shell>',
    words: ['bash', 'zsh', 'fish'],
    doc: 'Print the shell completion script for bash, zsh or fish',
  },
  { name: 'man', synopsis: '', words: [], doc: 'Print the man page' },
] as const;

export type CommandName = (typeof commandRows)[number]['name'];
