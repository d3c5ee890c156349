// The command line of `npm run bench`.
import { parseArgs } from 'node:util';
import { SetupError } from './toolchain.mjs';

export const help = `npm run bench -- [rows or groups…] [options]

  --pairs N        rounds per row (7)
  --seconds S      length of a measurement on nats-server (1)
  --warmup N       messages before a measurement (40 % of its own); 1 measures fresh servers
  --quick          a smoke run: every row tiny, one round, nothing is judged
  --server PATH    the server to test (bin/nats-server.cjs): a Node program or an executable;
                   again with NAME=PATH for more arms, such as an older build
  --io-workers N   also measure the first server with so many I/O workers, and show each thread
  --node PATH      the Node that runs it (this one)
  --node-flag F    a flag for that Node; may be repeated
  --sync-delay MS  each sync of the tested servers takes so much longer, as on a cloud volume
  --replicated     the first tested server has \`durability: replicated\` in the rows with three replicas
  --reference PATH the nats-server to compare with (installed through Go)
  --no-noise       leave out the second copy of nats-server
  --store DIR      where stores of JetStream are made, on a disk (.cache)
  --keep           keep one server per row and arm instead of a new one per measurement
  --calm           repeat the rounds in which other programs were busy
  --json FILE      where the numbers go (bench/results/<time>.json)
  --assert         exit with 2 when a goal is missed
  --profile        where the tested server's time goes, row by row (only it is run)
  --list           the rows

npm run bench -- wide [options]: many short rows of ordinary operations; 2 rounds of 0.4 s each

  --only PATTERN   only the rows that match this regular expression, such as '^three: .*objects'
  --scale N        multiplies the data that the rows work on (1)
  --profile        also says where the time of all threads goes; needs perf

npm run bench -- calls [options]: the calls and allocated bytes of one operation of the wide rows

  --only PATTERN   the rows, as above ('^one: counted')
  --lines N        of each table (20)

npm run bench -- timeline [options]: each step from publish to delivery on three replicas; takes --scale too

npm run bench -- large [options]: large requests and large data

  --scale N        multiplies the sizes; it may be a fraction (1)
  --only TEXT      only the rows whose name contains this text

npm run bench -- maintenance [options]: what applications notice; --scale is the stream's size in MB

npm run bench -- idle [options]: many consumers, and thin traffic; takes --scale and --only too

  --rest N         multiplies the times for which the cluster is left alone (1)

npm run bench -- sizing [options]: checks the manual's rule for memory; takes --scale and --only too

npm run bench -- spread [options]: 24 streams on three servers and on twelve; takes --scale too`;

const options = {
  pairs: { type: 'string' },
  seconds: { type: 'string' },
  warmup: { type: 'string' },
  quick: { type: 'boolean', default: false },
  server: { type: 'string', multiple: true, default: [] },
  'io-workers': { type: 'string' },
  node: { type: 'string', default: process.execPath },
  'node-flag': { type: 'string', multiple: true, default: [] },
  'sync-delay': { type: 'string' },
  replicated: { type: 'boolean', default: false },
  reference: { type: 'string' },
  'no-noise': { type: 'boolean', default: false },
  store: { type: 'string' },
  keep: { type: 'boolean', default: false },
  calm: { type: 'boolean', default: false },
  json: { type: 'string' },
  assert: { type: 'boolean', default: false },
  profile: { type: 'boolean', default: false },
  scale: { type: 'string' },
  rest: { type: 'string' },
  lines: { type: 'string' },
  only: { type: 'string' },
  list: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
};

function positive(text, fallback, name) {
  if (text === undefined) return fallback;
  const n = Number(text);
  if (!(n > 0)) throw new SetupError(`--${name} wants a number above 0, not "${text}"`);
  return n;
}

/** The parsed command line: { names, ...options with numbers as numbers }. */
export function parseCommandLine(args) {
  let parsed;
  try {
    parsed = parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    throw new SetupError(`${error.message}\n\n${help}`);
  }
  const { values, positionals: names } = parsed;
  const usual =
    names.join() === 'wide'
      ? { pairs: 2, seconds: values.quick ? 0.001 : 0.4 }
      : { pairs: 7, seconds: 1 };
  return {
    ...values,
    names,
    pairs: Math.ceil(positive(values.pairs, values.quick ? 1 : usual.pairs, 'pairs')),
    seconds: positive(values.seconds, usual.seconds, 'seconds'),
    warmup: positive(values.warmup, undefined, 'warmup'),
    syncDelayMs: positive(values['sync-delay'], undefined, 'sync-delay'),
    lines: positive(values.lines, 20, 'lines'),
    rest: positive(values.rest, values.quick ? 0.01 : 1, 'rest'),
    scale: positive(values.scale, values.quick ? 0.0004 : 1, 'scale'),
  };
}
