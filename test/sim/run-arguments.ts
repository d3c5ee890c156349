/** What `node scripts/sim.mjs` is told. */
import { randomInt } from 'node:crypto';
import { type Topology, topologies } from './cluster/topology.ts';

export const usage = `usage: node scripts/sim.mjs [--seconds 60] [--seed N] [--runs N] [--length ms] [--only server|cluster|disk|admin|raft|replication|durability|balance|offload|histories|maintenance|sleep|readers] [--topology cluster|gateways|leafnodes|all] [--steps N,N…] [--luck N] [--shrink] [--spin N] [--go-on] [--verbose] [--log FILE]
  --seconds  real time to spend (default 60)
  --seed     first seed; the next runs count up (default: a fresh one, printed)
  --runs     stop after so many runs
  --length   simulated milliseconds of traffic in each run (default 3000)
  --only     one server with hostile clients, many servers with faults between them, JetStream on a disk
             that fails, forgets and is damaged while the power is cut, streams that are administrated
             under load, the core of Raft groups with faults everywhere, or JetStream clusters of whole servers
             with such faults (default: in turns)
  --topology of the clusters: a full mesh, several clusters, a hub with leaf nodes, or all of it (default: in turns)
  --steps    the only ones to do of an administration's plan, by number
  --luck     another course of the same plan (default 0)
  --shrink   find out which steps of an administration's plan it takes to fail, for so many --seconds
  --spin     seconds of CPU time in which nothing else has its turn, before the run is ended (default 30)
  --go-on    do not stop at a failure
  --verbose  print every run, and the last events of a failed one
  --log      write there all events of many servers, with what they tell each other, or what an administrated one logs`;

export const kinds = [
  'server',
  'cluster',
  'disk',
  'admin',
  'raft',
  'replication',
  'durability',
  'balance',
  'offload',
  'histories',
  'maintenance',
  'sleep',
  'readers',
] as const;
export type Kind = (typeof kinds)[number];

export interface Arguments {
  seconds: number;
  seed: number;
  runs: number;
  length: number;
  only: Kind | undefined;
  topology: Topology | undefined;
  steps: readonly number[] | undefined;
  luck: number;
  shrink: boolean;
  /** For `shrink`: does what its parent process tells. */
  tries: boolean;
  goOn: boolean;
  verbose: boolean;
  log: string | undefined;
  spin: number;
}

type Read = (given: Arguments, value: string) => boolean;

const isWhole = (value: number): boolean => Number.isInteger(value) && value >= 0;

const number =
  (name: 'seconds' | 'seed' | 'runs' | 'length' | 'spin' | 'luck'): Read =>
  (given, value) => {
    given[name] = Number(value);
    return value !== '' && isWhole(given[name]);
  };

/** Options with a value; each tells whether it is one. */
const valued: Readonly<Record<string, Read>> = {
  seconds: number('seconds'),
  seed: number('seed'),
  runs: number('runs'),
  length: number('length'),
  spin: number('spin'),
  luck: number('luck'),
  only: (given, value) => {
    given.only = kinds.find((kind) => kind === value);
    return given.only !== undefined;
  },
  topology: (given, value) => {
    given.topology = value as Topology;
    return Object.hasOwn(topologies, value);
  },
  steps: (given, value) => {
    given.steps = value.split(',').map(Number);
    return given.steps.every(isWhole);
  },
  log: (given, value) => {
    given.log = value;
    return value !== '';
  },
};

const switches: Readonly<Record<string, 'shrink' | 'tries' | 'goOn' | 'verbose'>> = {
  shrink: 'shrink',
  tries: 'tries',
  'go-on': 'goOn',
  verbose: 'verbose',
};

/** Undefined: they cannot be understood. */
export function parseArguments(args: readonly string[]): Arguments | undefined {
  const given: Arguments = {
    seconds: 60,
    seed: randomInt(2 ** 31),
    runs: Number.POSITIVE_INFINITY,
    length: 3000,
    only: undefined,
    topology: undefined,
    steps: undefined,
    luck: 0,
    shrink: false,
    tries: false,
    goOn: false,
    verbose: false,
    log: undefined,
    spin: 30,
  };
  const left = [...args];
  for (let arg = left.shift(); arg !== undefined; arg = left.shift()) {
    const name = arg.replace(/^--?/, '');
    const toggle = switches[name];
    if (toggle !== undefined) given[toggle] = true;
    else if (valued[name]?.(given, left.shift() ?? '') !== true) return undefined;
  }
  return given;
}
