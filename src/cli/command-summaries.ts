/** The commands as `--help` lists them. Their flags are in command-rows.ts, which a start of the server does not load. */
export const commandSummaries = [
  {
    name: 'demo',
    synopsis: '[options]',
    doc: 'Start a cluster of three servers on this machine, to try it out',
  },
  { name: 'mkpasswd', synopsis: '[-p] [-c cost]', doc: 'Generate a password and its bcrypt hash' },
  {
    name: 'store',
    synopsis: '<command> -sd <dir>',
    doc: 'Apply the journal to the stream files, manage quarantined streams, move streams into a cluster',
  },
  {
    name: 'doctor',
    synopsis: '<url>...',
    doc: 'Report problems of a server or its cluster, and how to fix them',
  },
  {
    name: 'reload',
    synopsis: '[<pid>]',
    doc: 'Reload the configuration of a server on this machine, and wait for the result',
  },
  {
    name: 'can-stop',
    synopsis: '<url>',
    doc: 'Check that every stream and consumer keeps its majority if this server stops',
  },
  {
    name: 'backup',
    synopsis: '<command> <dir>',
    doc: 'Back up the streams of all accounts, verify a backup, or restore it',
  },
  {
    name: 'restore',
    synopsis: '<stream>',
    doc: 'Undelete a stream, or bring it into running servers from the quarantine, a backup or the bucket',
  },
  {
    name: 'repair',
    synopsis: '<stream>',
    doc: 'Show the replicas of a damaged stream, and accept its loss or choose a replica',
  },
  {
    name: 'declarations',
    synopsis: '<url>...',
    doc: 'Print the streams of running servers as declarations',
  },
  {
    name: 'oidc',
    synopsis: 'check -c <file>',
    doc: 'Explain why the OpenID Connect token on standard input is accepted or refused',
  },
  {
    name: 'permissions',
    synopsis: '[options] [<subject> [<body>]]',
    doc: 'Show what a user may do, or which rule decides a request',
  },
  {
    name: 'offload',
    synopsis: '<command> -c <file>',
    doc: 'Test the S3 bucket of the offload block, list the streams in it, or restore or discard one',
  },
  {
    name: 'completion',
    synopsis: '<shell>',
    doc: 'Print the shell completion script for bash, zsh or fish',
  },
  { name: 'man', synopsis: '', doc: 'Print the man page' },
] as const;

export type CommandName = (typeof commandSummaries)[number]['name'];
